/** A broken promise opens at its time, in its group and in the view that shows it. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import type { Page } from "playwright-core";

import { RULES, type Mutant } from "../src/clients/rules";
import found from "../src/found.json";
import type { Player } from "../src/run/player";
import { BREACHES } from "../src/run/promises";
import { root } from "./serve.js";
import { inspect } from "./support/browser";
import { assertCardBesideLogs } from "./support/picture";
import { click, go, idle, says, withRun } from "./support/run";

/** Seeds of the swarm, each with a mutant that it catches and the invariant that does. */
const SWARM = [
  [2, "VoteNotDurable", "said-too-early"],
  [4, "CommitsOldTerm", "committed-old-term"],
  [5, "CommitsUnverified", "applied-another"],
  [12, "CommitUnsynced", "durable-lost"],
  [9, "FoundsUnasked", "passed-to-stranger"],
  [9, "ReadsBeforeApplied", "stale-read"],
  [12, "ExpiryByLocalClock", "replicas-differ"],
  [13, "WatchSkipsAVersion", "watched-wrong"],
  [14, "StepsMissEachOther", "outcomes-differ"],
  [43, "GetIgnoresLock", "answered-wrong"],
  [25, "WriteIgnoresLock", "not-serial"],
] as const;

const swarm = (mutant: string, seed = 1) =>
  `cluster?run=swarm&seed=${seed}&mutant=${mutant}&at=end`;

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
  withRun("#clients?seed=1&acts=2100.kill.1&mutant=VotesTwice&at=2300&play", async (page) => {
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
    for (const [seed, mutant, invariant] of SWARM) {
      await go(page, swarm(mutant, seed));
      assert.equal((await assertFaultInSight(page)).invariant, invariant);
    }
  }));

const LAPTOP = { viewport: { width: 1280, height: 720 } };

test("each violation has a headline", () => {
  const path = join(root, "../engine-core/norikv-sim/src/cluster/violation/name.rs");
  const names = [...readFileSync(path, "utf8").matchAll(/^ +\w+: "(.+)",$/gm)].map((it) => it[1]);
  assert.deepEqual(Object.keys(BREACHES).sort(), names.sort());
});

test("a lost entry is drawn as lost, in its group alone, and no card covers it", () =>
  withRun(
    `#${swarm("CommitUnsynced", 11)}`,
    async (page) => {
      await says(page, /Node 2 had everything up to entry 15 on disk.*ends at entry 14/);
      const lost = page.locator('[data-log="2"] .cell.unreadable');
      assert.equal(await lost.getAttribute("data-index"), "15");
      const [cell, band] = await Promise.all(
        [lost, page.locator('[data-log="2"] .band')].map((it) => it.boundingBox()),
      );
      assert.ok(cell && band && band.x + band.width <= cell.x + 1);
      await page.getByText("lost on this disk", { exact: true }).waitFor();
      await page.keyboard.press("2");
      await assertCardBesideLogs(page);
      await page.keyboard.press("Escape");
      await page.getByLabel("Group", { exact: true }).selectOption("1");
      await idle(page);
      assert.equal(await page.locator(".logs :is(.unreadable, .severed)").count(), 0);
    },
    LAPTOP,
  ));

test("a verdict says in words what the picture cannot show", () =>
  withRun(`#${swarm("CommitUnsynced", 39)}`, async (page) => {
    await says(page, /was in term 2\. It came back in term 1 with a vote for node 3/);
    await go(page, swarm("CommitUnsynced", 35));
    await says(
      page,
      /removed its replica in term 2 with a vote for node 4\. It came back in term 2\./,
    );
    await go(page, swarm("GetIgnoresLock", 43));
    await says(page, /“get e\/\{tur\}”. The response was that the key is absent.*none is marked/);
    await go(page, swarm("NeverStepsBack"));
    await says(page, /no leader commits[^]*Node 3 leads term 5, but has committed nothing/);
  }));

test("an entry that was applied in error is no harmless conflict", () =>
  withRun(`#${swarm("CommitsUnverified", 5)}`, async (page) => {
    const cell = page.locator('[data-log="1"] .cell.misapplied');
    assert.equal(await cell.getAttribute("data-index"), "678");
    assert.doesNotMatch((await page.locator(".logs").textContent()) ?? "", /will be dropped/);
  }));

test("a fault has one time in the events, the check's card and the timeline", () =>
  withRun(`#${swarm("VotesTwice")}`, async (page) => {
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
    await says(page, /No order explains “put 2 if absent → done”[^]*key 0 held 1 at version/);
    await inspect(page, "contradiction");
  });
});
