/** Rewinding, forking and sharing. Each must give the hash of a native replay. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Keyframes } from "../src/run/keyframes";
import { open } from "../tools/engine";
import { inspect } from "./support/browser";
import { assertNative, button, click, go, hash, idle, says, warns, withRun } from "./support/run";

test("a rewind, a fork and a shared address repeat natively", () =>
  withRun(
    "#cluster?acts=6000.kill.1&at=7000",
    async (page) => {
      const first = await hash(page);
      const timeline = page.locator(".timeline");
      await timeline.dragTo(timeline, {
        sourcePosition: { x: 900, y: 60 },
        targetPosition: { x: 300, y: 60 },
      });
      await button(page, /^Node 1: (leader|follower)/).waitFor();
      await assertNative(page);

      await page.keyboard.type("2k");
      await page.getByText("differs from here").waitFor();
      await timeline.click({ position: { x: 1000, y: 60 } });
      await assertNative(page);
      await page.keyboard.press("Escape");
      await click(page, "Compare branches");
      await page.locator("[inert] [aria-label='Node 1: down']").waitFor();
      await inspect(page, "fork");
      await click(page, "Show one branch");

      await page.keyboard.type("3");
      await click(page, "Share this moment");
      const shared = new URL(await page.evaluate(() => navigator.clipboard.readText()));
      const forked = await hash(page);
      await withRun(shared.hash, async (friend) => {
        assert.equal(await hash(friend), forked);
        await friend.locator(".selection", { hasText: "Node 3" }).waitFor();
        assert.equal(await friend.getByRole("alert").count(), 0);
        await click(friend, "Other branch");
        await friend.getByLabel("Playhead").fill("7000");
        await idle(friend);
        assert.equal(await hash(friend), first);
        await go(friend, shared.hash.replace("seed=42", "seed=43").replace("build=", "build=x"));
        await warns(friend, "another build");
      });
    },
    { permissions: ["clipboard-read", "clipboard-write"] },
  ));

test("a fork without an act drops the later acts, and an act after single steps repeats", () =>
  withRun("#cluster?acts=2500.kill.1&at=2600", async (page) => {
    await page.keyboard.press("Shift+ArrowLeft");
    await page.locator("#time", { hasText: "2.500 s" }).waitFor();
    await click(page, "Previous event");
    await click(page, "Fork from here");
    await page.locator(".other").waitFor();
    assert.equal(await page.locator(".timeline .badge").count(), 0);
    await page.keyboard.type("...");
    await assertNative(page);
    await click(page, "Kill the leader");
    await says(page, "You killed");
    await click(page, "Next event");
    await assertNative(page);
  }));

test("rewinds neither change the run nor leak memory", () => {
  const { machine, frameAt } = open("acts=3000.unplug.1_9000.restart.1");
  const { hash } = frameAt(15_000);
  const bytes = machine.memory.buffer.byteLength;
  for (const at of [14_500, 3_000, 12_345, 0, 9_000]) {
    frameAt(at);
    assert.equal(frameAt(15_000).hash, hash);
  }
  assert.ok(machine.memory.buffer.byteLength < bytes * 1.25);
});

test("keyframes stay within their budget, and dense at the playhead", () => {
  const keyframes = new Keyframes();
  const memory = { length: 16e6, slice: () => memory } as unknown as Uint8Array;
  for (let at = 0; at <= 600_000; at += 1_000) keyframes.offer({ at, steps: at, acts: [] }, memory);
  assert.ok(keyframes.bytes <= 160e6);
  assert.equal(keyframes.before({ at: 598_500, steps: Infinity, acts: [] })?.at, 598_000);
  assert.equal(keyframes.before({ at: 598_500, steps: Infinity, acts: ["5.heal"] })?.at, 0);
});
