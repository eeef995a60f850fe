/** The cluster view: what it shows, and every action on a node, a link and a message. */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { Page } from "playwright-core";

import found from "../src/found.json";
import { open } from "../tools/engine";
import { inspect, withPage } from "./support/browser";
import { assertNative, button, click, go, idle, later, says, skipTo, withRun } from "./support/run";

const HOME = "#cluster?at=2000";
const { nodes } = open("").frameAt(2_000);
const LEADER = nodes.find(({ role }) => role === "leader")?.id ?? 0;
const FOLLOWER = (LEADER % 5) + 1;

const node = (page: Page, id: number) => page.locator(`[data-pick="node.${id}"]`);
const labelled = (page: Page, id: number, hasText: string) =>
  node(page, id).filter({ hasText }).waitFor();

async function actOn(page: Page, id: number, action: string) {
  await node(page, id).locator(".id").click();
  await click(page, action);
}

test("the first picture needs no script, and has the engine's leader", () =>
  withPage(
    "",
    async (page) => {
      assert.equal(await page.locator(".first .id.leader").textContent(), String(LEADER));
    },
    { javaScriptEnabled: false },
  ));

test("home plays by itself, and a killed leader gets a successor", () =>
  withRun("", async (page) => {
    await click(page, "Kill the leader");
    await button(page, /: leader, term/).waitFor();
    await click(page, /^Restart node/);
    await button(page, "Isolate the leader").waitFor();
    await click(page, "Pause");
    await assertNative(page);
  }));

test("an election shows its timers, its votes and its messages", () =>
  withRun(`#${found.tour.election.replace(/&until.*/, "")}`, async (page) => {
    assert.equal(await page.locator(".node", { hasText: /timer: \d+ ms left/ }).count(), 4);
    await skipTo(page, /needs \d more votes/);
    await page.getByLabel("Speed").filter({ hasText: "Auto: twenty times slower" }).waitFor();
    await skipTo(page, /needs 2 more votes/);
    assert.equal(await page.locator(".pips .granted").count(), 1);
    await button(page, /^vote for me\?/).press("Enter");
    await page.locator(".selection", { hasText: "has started a new term" }).waitFor();
    await inspect(page, "cluster");
    assert.ok(await page.evaluate(() => document.documentElement.scrollHeight <= innerHeight));
    await skipTo(page, /has won term/);
  }));

test("the visitor's write avoids a dead node, and is marked in the logs", () =>
  withRun(`#cluster?run=groups&group=3&acts=2000.kill.1&at=5000`, async (page) => {
    await click(page, "Write");
    await page.getByText("yours").waitFor();
    await skipTo(page, /Your write is safe on nodes [2-5]/);
    assert.ok((await page.locator(".cell.own").count()) >= 3);
    await page.getByLabel("Group").selectOption("Cluster map group");
    await page.locator(".cell.own").first().waitFor({ state: "detached" });
  }));

test("a node is killed, unplugged, restarted, paused and skewed", () =>
  withRun(HOME, async (page) => {
    for (const action of ["Kill", "Cut power"]) {
      await actOn(page, FOLLOWER, action);
      await labelled(page, FOLLOWER, "down");
      await click(page, "Restart");
      await labelled(page, FOLLOWER, "follower");
    }
    await actOn(page, LEADER, "Skew clock");
    await later(page, 2_310);
    await actOn(page, FOLLOWER, "Pause node");
    await labelled(page, FOLLOWER, "paused");
    await actOn(page, LEADER, "Write here");
    await skipTo(page, /Your write is safe/);
    await actOn(page, LEADER, "Skew clock");
    await says(page, `clock of node ${LEADER} a minute ahead`);
    await assertNative(page);
  }));

test("the keys select, kill and restart", () =>
  withRun(HOME, async (page) => {
    await page.keyboard.type(`${FOLLOWER}k`);
    await labelled(page, FOLLOWER, "down");
    await page.keyboard.type("r?");
    await labelled(page, FOLLOWER, "follower");
    await page.locator("#keys").waitFor();
  }));

test("a partition parts the sides, and a cut link is barred", () =>
  withRun(HOME, async (page) => {
    await node(page, LEADER).locator(".id").dragTo(page.locator("h1"));
    await page.getByText("1 of 5: cannot commit").waitFor();
    await actOn(page, FOLLOWER, "Disconnect");
    await page.getByText("2 of 5: cannot commit").waitFor();
    await click(page, "Write here");
    await later(page, 3_500);
    await inspect(page, "partition");
    await click(page, "Reconnect");
    await page.getByText("1 of 5: cannot commit").waitFor();
    await click(page, "Heal");
    await button(page, "Link between nodes 1 and 2").press("Enter");
    await click(page, "Cut 1 → 2");
    assert.equal(await page.locator(".barred").count(), 1);
    await click(page, "Restore link");
    assert.equal(await page.locator(".barred, .severed").count(), 0);
    await assertNative(page);
  }));

test("a message is sent twice, dropped and held", () =>
  withRun(HOME, async (page) => {
    const messages = page.locator(".message");
    const before = await messages.count();
    for (const [action, change] of [
      ["Send twice", 1],
      ["Drop", 0],
      ["Hold", 0],
    ] as const) {
      await button(page, /^(ok|heartbeat|store this),/).press("Enter");
      await click(page, action);
      assert.equal(await messages.count(), before + change, action);
    }
    await later(page, 2_900);
    await page.getByText("held: ").waitFor();
    await later(page, 3_100);
    assert.equal(await page.getByText("held: ").count(), 0);
    await assertNative(page);
  }));

test("a node is added, drained, restored and replaced", () =>
  withRun("#cluster?at=4000", async (page) => {
    await page.keyboard.type(String(FOLLOWER));
    assert.ok(await button(page, "Drain").isDisabled());
    await page.keyboard.press("Escape");
    await click(page, "Add a node");
    await later(page, 7_000);
    await actOn(page, FOLLOWER, "Drain");
    await later(page, 25_000);
    await labelled(page, FOLLOWER, "drained");
    await labelled(page, 6, "term");
    await click(page, "Restore");
    await later(page, 27_000);
    await actOn(page, LEADER, "Replace");
    await labelled(page, LEADER, "down");
    assert.equal(await page.locator(`[data-log="${LEADER}"] .cell`).count(), 0);
    await later(page, 45_000);
    assert.equal(await page.locator(".node", { hasText: "term" }).count(), 5);
    assert.equal(await page.locator(".node", { hasText: "drain" }).count(), 0);
    await assertNative(page);
  }));

test("a probe, an indirect probe, a suspicion and its refutation can be followed", async () => {
  // The sentence about the healing comes first, so the refutation must still spread after it.
  const run = [2_000, 2_100, 2_200]
    .flatMap((at) =>
      [1, 2, 3, 4, 5]
        .filter((node) => node !== LEADER)
        .map((node) => `acts=${at}.split.${node}_5500.heal`),
    )
    .find((run) =>
      open(run)
        .frameAt(6_500)
        .events.some(
          ({ at, what }) => at > 5_800 && what.kind === "trusts" && what.incarnation > 0,
        ),
    );
  assert.ok(run);
  const { frameAt } = open(run);
  const inFlight = (kind: string) => {
    let at = 2_001;
    while (at < 6_000 && !frameAt(at).messages.some(({ items }) => items[0]?.kind === kind))
      at += 10;
    return at;
  };
  await withRun(`#cluster?${run}&at=${inFlight("ping")}`, async (page) => {
    assert.equal(await button(page, /^are you there/).count(), 0);
    await click(page, "Show gossip");
    await button(page, /^are you there/).waitFor();
    await later(page, inFlight("ping_req"));
    await button(page, /^probe \d for me/).waitFor();
    await skipTo(page, /suspects node/);
    await page.getByText("suspected by").first().waitFor();
    await later(page, 5_500);
    await skipTo(page, /learns that node \d is alive/);
  });
});

test("every message has a kind of its own", () => {
  const { frameAt } = open(`acts=2000.kill.${LEADER}`);
  const kinds = new Set<string>();
  for (let at = 0; at < 4_000; at += 15)
    for (const { items } of frameAt(at).messages) for (const { kind } of items) kinds.add(kind);
  assert.ok(!kinds.has("unknown"));
  for (const kind of [
    "pre_vote",
    "vote",
    "vote_reply",
    "heartbeat",
    "entries",
    "accepted",
    "call",
    "notice",
  ])
    assert.ok(kinds.has(kind), kind);
});

test("a bad address is refused with its reason", () =>
  withRun("#cluster?acts=2000.kill.7&at=2000", async (page) => {
    await says(page, "There is no such node");
    for (const [query, reason] of [
      ["acts=1.<b>", "`1.<b>` in `acts`"],
      ["at=soon", "`at` must be a number"],
      ["nodes=0", "from 1 to 9"],
      ["group=5", "no group 5"],
      ["scenario=none", "l0-storm"],
    ] as const) {
      await go(page, `cluster?${query}`);
      await says(page, reason);
    }
    await page.getByText("Start a new cluster").click();
    await idle(page);
    await says(page, "leads");
  }));
