/** The console's view of the traffic, on a cluster that `norikv init` made. */

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

import type { Summary } from "../src/live/traffic/summary";
import { inspect } from "./support/browser";
import { assertFields, SUMMARY } from "./ui-fields";
import { enter, otherClient, shows, withNodes } from "./ui-page";

const sum = ({ points }: Summary, field: "reads" | "writes" | "errors") =>
  points.reduce((all, point) => all + point[field], 0);

withNodes("the traffic of a cluster", async (page, cluster, t) => {
  const admin = await cluster.init(3, 8);
  const monitor = await cluster.token("watcher", "--scope", "monitor");
  const other = otherClient(page, cluster, admin);
  const summaryWhere = async (holds: (summary: Summary) => boolean) => {
    for (let tries = 0; ; tries++) {
      const summary = (await (await other.send("GET", "/ui/traffic")).json()) as Summary;
      if (holds(summary)) return summary;
      assert.ok(tries < 120, JSON.stringify(summary));
      await sleep(500);
    }
  };

  await t.test("the page has what all nodes counted before it opened, and no key", async () => {
    for (let nth = 0; nth < 20; nth++) await other.put("secret-key", "secret-value");
    assert.equal(await other.get("absent"), undefined);
    assert.equal((await other.send("POST", "/incr/secret-key")).status(), 409);
    for (const node of [2, 3]) {
      const headers = { authorization: `Bearer ${admin.trim()}` };
      assert.ok(
        (
          await page.request.get(`https://${cluster.address(node)}/kv/secret-key`, { headers })
        ).ok(),
      );
    }
    const summary = await summaryWhere(
      (own) => sum(own, "reads") >= 3 && own.points.at(-1)?.keys === 1,
    );
    assertFields(summary, SUMMARY);
    assert.deepEqual(
      [sum(summary, "reads"), sum(summary, "writes"), sum(summary, "errors")],
      [3, 21, 1],
    );
    assert.doesNotMatch(JSON.stringify(summary), /secret/);

    await page.goto(`https://${cluster.address(1)}/ui#traffic`);
    await enter(page, monitor);
    const located = await cluster.run("shard", "locate", "secret-key", "--output", "json");
    const { group } = JSON.parse(located) as { group: number };
    await shows(page, "#busiest li:first-child", new RegExp(`Group ${group}\\s+2[34] requests`));
    await shows(page, "#errors", "peak 0.2");
    await shows(page, "#codes li", /not_a_number\s+1 request/);
    await shows(page, "#queueing strong", "0 ms");
    await shows(page, "#count strong", /^1$/);
    await shows(page, "#bytes strong", /iB$/);
    await shows(page, "#events li", "became the leader of");
    await shows(page, "#events li", "started.");
  });

  await t.test("a namespace shows its size, quota, revision and leader", async () => {
    await cluster.run("namespace", "create", "shop", "--quota", "1MiB");
    assertFields(await summaryWhere(({ namespaces }) => namespaces.count === 1), SUMMARY);
    await shows(page, "#namespaces li", /shop\s+0 B of 1.0 MiB/);
    await shows(page, "#namespaces li", /Revision 1 · 0 watchers · 0 leases · led by node [123]/);
  });

  await t.test("a node that is killed under load is named, and its past stays", async () => {
    const stop = new AbortController();
    const writers = Array.from({ length: 4 }, async (_, writer) => {
      for (let nth = 0; !stop.signal.aborted; nth++) {
        await other.send("PUT", `/kv/load:${writer}:${nth % 50}`, Buffer.from("v"));
        await sleep(50);
      }
    });
    try {
      await shows(
        page,
        ".caption",
        /requests per second, with no errors.\s*99% of requests completed within/,
      );
      assert.notEqual(await page.locator("#requests .area").getAttribute("d"), "");
      // All writers use node 1. The columns are node, reads, writes, errors and p99.
      await shows(page, "#by-node tr", /^\s*1\s+0\s+(?!0\s)[\d.]+\s+0\s+[\d.]+ m?s\s*$/);
      await shows(page, "#by-node tr", /^\s*2\s+0\s+0\s+0\s+–\s*$/);
      cluster.signal(3, "SIGKILL");
      await shows(page, "#by-node tr", /3\s+did not report/);
      await shows(page, ".caption", "Node 3 did not report");
      await shows(page, "#events li", "Nodes 1 and 2 marked node 3 as dead.");
      await shows(page, "#partial", "Dotted lines show data from fewer than 3 nodes.");
      await page.locator("#requests .partial:not([d=''])").waitFor({ state: "attached" });
      assert.notEqual(await page.locator("#requests .line:not(.partial)").getAttribute("d"), "");
      await shows(page, "h1", "requests per second, with no errors.");
      await inspect(page, "ui-traffic");

      cluster.signal(2, "SIGKILL");
      await shows(page, "h1", "100% failed.");
    } finally {
      stop.abort();
      await Promise.all(writers);
    }
  });

  await t.test("every chart is drawn on a phone", async () => {
    await page.setViewportSize({ width: 390, height: 844 });
    const heights = await page
      .locator(".chart svg")
      .evaluateAll((all) => all.map((svg) => svg.clientHeight));
    assert.ok(heights.length > 0 && heights.every((height) => height > 20), heights.join());
  });

  await t.test("it says when its own node is gone", async () => {
    cluster.signal(1, "SIGKILL");
    await shows(page, "h1", "Node 1, which serves this console, is not responding.");
  });
});
