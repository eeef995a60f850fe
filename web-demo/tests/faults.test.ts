/** A broken promise opens at its time, in its group and in the view that shows it. */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { Page } from "playwright-core";

import { RULES, type Mutant } from "../src/clients/rules";
import found from "../src/found.json";
import type { Player } from "../src/run/player";
import { inspect } from "./support/browser";
import { click, go, idle, says, withRun } from "./support/run";

/** Mutants that the swarm's seed 1 catches, with the invariant that does. */
const SWARM = {
  VoteNotDurable: "said-too-early",
  CommitsOldTerm: "committed-old-term",
  CommitsUnverified: "applied-another",
  CommitUnsynced: "durable-lost",
  FoundsUnasked: "passed-to-stranger",
  ReadsBeforeApplied: "stale-read",
  ExpiryByLocalClock: "decided-wrong",
  WatchSkipsAVersion: "watched-wrong",
  StepsMissEachOther: "outcomes-differ",
  GetIgnoresLock: "answered-wrong",
  WriteIgnoresLock: "not-serial",
};

/** Returns the violation. */
async function assertFaultInSight(page: Page) {
  const { broken, group, frame } = await page
    .locator(".view")
    .evaluate(({ player: { branch, group, frame } }: HTMLElement & { player: Player }) => ({
      broken: branch.broken,
      group,
      frame,
    }));
  assert.ok(broken && frame);
  assert.match(await page.locator(".verdict").innerText(), /A promise was broken/);
  assert.equal(await page.locator(`nori-${broken.view}`).count(), 1);
  assert.equal(await page.locator(".fault pre").textContent(), broken.text);
  assert.ok(Math.abs(frame.at - broken.seen_at / 1e6) <= 1, broken.text);
  assert.equal(group, broken.group ?? 0, broken.text);
  if (broken.view === "clients") {
    assert.equal(frame.history?.group, group);
    const [bar, stage] = [".operation.harm rect", ".view .stage"].map((it) =>
      page.locator(it).boundingBox(),
    );
    const [inner, outer] = await Promise.all([bar, stage]);
    assert.ok(inner && outer && inner.y + inner.height <= outer.y + outer.height, broken.text);
  } else {
    assert.ok(broken.group !== null || broken.nodes.length > 0, broken.text);
    assert.equal(await page.locator(".node .severed").count(), new Set(broken.nodes).size);
    assert.equal(await page.locator(".logs .severed").count(), broken.entries.length, broken.text);
  }
  return broken;
}

test("each rule that the page offers breaks in sight, in the group of the clients' key", () =>
  withRun("#cluster?at=0", async (page) => {
    for (const [name, query] of Object.entries(found.mutants)) {
      await go(page, `cluster?${query.replace(/at=\d+/, "at=end")}&mutant=${name}`);
      const { view, group } = await assertFaultInSight(page);
      assert.deepEqual([view, group], [RULES[name as Mutant].view, 0]);
    }
  }));

test("a run that plays into a fault in the map's group goes there", () =>
  withRun("#clients?seed=1&acts=2100.kill.1&mutant=VotesTwice&at=2300&play", async (page) => {
    await page.locator("nori-cluster[aria-busy=false] .fault").waitFor();
    assert.equal((await assertFaultInSight(page)).group, 1024);
    await inspect(page, "fault");
    await click(page, "Look 100 steps back");
    assert.equal(await page.locator(".fault").count(), 0);
    await click(page, "To the fault");
    await assertFaultInSight(page);
    // The visitor may look elsewhere.
    await page.getByRole("link", { name: "Clients" }).click();
    await page.locator("nori-clients").waitFor();
    await idle(page);
    assert.equal(await page.locator("nori-clients .fault").count(), 1);
  }));

test("failing seeds of the swarm open in sight", () =>
  withRun("#cluster?at=0", async (page) => {
    for (const [name, invariant] of Object.entries(SWARM)) {
      await go(page, `cluster?run=swarm&seed=1&mutant=${name}&at=end`);
      assert.equal((await assertFaultInSight(page)).invariant, invariant);
    }
  }));

test("a history that fails the final check opens at its compare-and-set", () => {
  const toml = `norikv_scenario = 1
    [cluster]
    groups = 2
    clients = { count = 1, keys = 1, judged = true }
    plan = [
      { at_ms = 1000, do = "put", client = 0, key = 0 },
      { at_ms = 1100, do = "put", client = 0, key = 0, expect = "absent" },
    ]`;
  const address = `#cluster?toml=${encodeURIComponent(toml)}&mutant=CasNotDecidedAtApply&at=end`;
  return withRun(address, async (page) => {
    const { seen_at, at } = await assertFaultInSight(page);
    assert.ok(seen_at < 1_200e6 && at > seen_at + 100e6);
    await says(page, /No order explains “put 2 if absent → done”[^]*key 0 held 1 at version/);
    await inspect(page, "contradiction");
  });
});
