/** A broken promise opens at its time, in its group and in the view that shows it. */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { Page } from "playwright-core";

import { RULES, type Mutant } from "../src/clients/rules";
import found from "../src/found.json";
import type { Player } from "../src/run/player";
import faults from "./fixtures/faults.json";
import { inspect } from "./support/browser";
import { assertCardBesideLogs } from "./support/picture";
import { click, go, idle, says, withRun } from "./support/run";

const atEnd = ({ query }: { query: string }) => `cluster?${query}&at=end`;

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
  assert.match(await page.locator(".verdict").innerText(), /Invariant violated/);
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
  withRun(`#clients?${faults.inMapGroup.query}&at=2300&play`, async (page) => {
    await page.locator("nori-cluster[aria-busy=false] .fault").waitFor();
    assert.equal((await assertFaultInSight(page)).group, 1024);
    await inspect(page, "fault");
    await click(page, "Go back 100 steps");
    assert.equal(await page.locator(".fault").count(), 0);
    await click(page, "Go to violation");
    await assertFaultInSight(page);
    // The visitor may look elsewhere.
    await page.getByRole("link", { name: "Clients" }).click();
    await page.locator("nori-clients").waitFor();
    await idle(page);
    assert.equal(await page.locator("nori-clients .fault").count(), 1);
  }));

test("failing seeds of the swarm open in sight", () =>
  withRun("#cluster?at=0", async (page) => {
    for (const fault of faults.invariants) {
      await go(page, atEnd(fault));
      assert.equal((await assertFaultInSight(page)).invariant, fault.invariant);
    }
  }));

const LAPTOP = { viewport: { width: 1280, height: 720 } };

test("a lost entry is drawn as lost, in its group alone, and no card covers it", () =>
  withRun(
    `#${atEnd(faults.lostEntry)}`,
    async (page) => {
      const [[node = 0], [index = 0]] = [faults.lostEntry.nodes, faults.lostEntry.entries];
      const loss = `Node ${node} had everything up to entry ${index} on disk.*ends at entry ${index - 1}`;
      await says(page, new RegExp(loss));
      const log = page.locator(`[data-log="${node}"]`);
      const lost = log.locator(".cell.unreadable");
      assert.equal(await lost.getAttribute("data-index"), String(index));
      const [cell, band] = await Promise.all(
        [lost, log.locator(".band")].map((it) => it.boundingBox()),
      );
      assert.ok(cell && band && band.x + band.width <= cell.x + 1);
      await page.getByText("lost on this disk", { exact: true }).waitFor();
      await page.keyboard.press(String(node));
      await assertCardBesideLogs(page);
      await page.keyboard.press("Escape");
      await page.getByLabel("Group", { exact: true }).selectOption("1");
      await idle(page);
      assert.equal(await page.locator(".logs :is(.unreadable, .severed)").count(), 0);
    },
    LAPTOP,
  ));

test("a verdict says in words what the picture cannot show", () =>
  withRun(`#${atEnd(faults.lostTerm)}`, async (page) => {
    await says(page, /it was in term \d+.*\. It came back in term \d+/);
    await go(page, atEnd(faults.removedReplica));
    await says(page, /it removed its replica in term \d+.*\. It came back in term \d+/);
    await go(page, atEnd(faults.absentKey));
    await says(page, /“get \S+”. The response was that the key is absent.*none is marked/);
    await go(page, atEnd(faults.idleLeader));
    await says(page, /no leader commits[^]*Node \d leads term \d+, but has committed nothing/);
  }));

test("an entry that was applied in error is no harmless conflict", () =>
  withRun(`#${atEnd(faults.misapplied)}`, async (page) => {
    const { nodes, entries } = faults.misapplied;
    const cell = page.locator(`[data-log="${nodes[0]}"] .cell.misapplied`);
    assert.equal(await cell.getAttribute("data-index"), String(entries[0]));
    assert.doesNotMatch((await page.locator(".logs").textContent()) ?? "", /will be dropped/);
  }));

test("a fault has one time in the events, the check's card and the timeline", () =>
  withRun("#cluster?run=swarm&seed=1&mutant=VotesTwice&at=end", async (page) => {
    await click(page, "Events");
    const time = await page.locator("#events time").last().innerText();
    for (const place of ["#events p", ".fault h2", "#time"])
      assert.ok((await page.locator(place).textContent())?.includes(time), place);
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
    await says(page, /No order explains “put 2 if absent → done”[^]*key 0 held 1 \(version \S+\)/);
    await inspect(page, "contradiction");
  });
});
