/** The storage view: each action, what it shows, and its addresses. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";

import type { Page } from "playwright-core";

import type { Verdict, View } from "../src/kit/view";
import { given } from "./serve.js";
import { inspect, withPage } from "./support/browser";

/** Some records are synced here, and some are not. */
const PAUSED = "#storage?at=1600";

const part = (page: Page, selector: string) => page.locator(`nori-storage ${selector}`);
const shows = (page: Page, selector: string, hasText: string | RegExp) =>
  part(page, selector).filter({ hasText }).first().waitFor();
const click = (page: Page, name: string) =>
  part(page, "").getByRole("button", { name, exact: true }).click();
const hash = (page: Page) => part(page, "#hash").innerText();
const address = (page: Page) => part(page, "").evaluate((view: View) => view.address().toString());

/** Waits until `move` has led to another moment. */
async function moved(page: Page, move: () => Promise<void>) {
  const before = await hash(page);
  await move();
  await part(page, "#hash").filter({ hasNotText: before }).waitFor();
}
const drag = (page: Page, at: number) =>
  moved(page, () => part(page, "[type=range]").fill(String(at)));

/** Keeps the kind of each later verdict where `judged` finds it. */
const watchVerdicts = (page: Page) =>
  part(page, "").evaluate((view) => {
    view.addEventListener("verdict", (event) => {
      view.dataset.verdict = (event as CustomEvent<Verdict>).detail.kind;
    });
  });
const judged = (page: Page, kind: Verdict["kind"]) =>
  page.locator(`nori-storage[data-verdict=${kind}]`).waitFor();

test("recovery cuts a torn record, and says why", () =>
  withPage(PAUSED, async (page) => {
    await watchVerdicts(page);
    await part(page, ".record.written").last().click();
    await click(page, "Tear this write");
    await shows(page, "h1", /Recovery truncated \d+ bytes of unsynced data/);
    await shows(page, "#recovery", /Record \d+ fails verification.*Nothing lost/s);
    assert.equal(await part(page, ".record.torn.dropped").count(), 1);
    await judged(page, "kept");
    await inspect(page, "storage");
    await click(page, "Previous event");
    await shows(page, ".stage", "lost in the power cut");
    await judged(page, "undecided");
  }));

test("an address plays until its event, and waits there", () =>
  withPage("#storage?acts=1500.tear&until=recovered", async (page) => {
    await shows(page, "h1", "Recovery truncated");
    await part(page, "[aria-label=Play]").waitFor();
    await moved(page, () => page.keyboard.press("Space"));
  }));

test("a lying sync loses acknowledged writes, and the verdict says so", () =>
  withPage(PAUSED, async (page) => {
    await watchVerdicts(page);
    await click(page, "Fake the next sync");
    await shows(page, ".caption", "No store can survive");
    await shows(page, "h1", `${await part(page, ".record.lost").count()} acknowledged write`);
    await judged(page, "broken");
    await click(page, "Undo the fault");
    await judged(page, "kept");
  }));

test("a store with a flipped bit in its synced log does not open", () =>
  withPage("#storage?at=0", async (page) => {
    await hash(page);
    // Two syncs in one memtable: the later records prove that the first one was synced.
    for (let at = 1000; (await part(page, ".record.durable").count()) < 10; at += 1000)
      await drag(page, at);
    await part(page, ".record.durable").first().click();
    await click(page, "Flip a bit");
    await shows(page, "h1", "so far undetected");
    await click(page, "Pull the plug");
    await shows(page, "#recovery", /Refuse to open.*do not verify/s);
  }));

test("a read shows its path, and fails at a flipped bit", () =>
  withPage(PAUSED, async (page) => {
    await shows(page, "#amplification", /(\d\.\d×.*){3}/s);
    await click(page, "Get a key");
    await shows(page, ".stop.found", "found");
    await part(page, ".do input").fill("melon");
    await page.keyboard.press("Enter");
    await shows(page, "h1", "There is no key melon");
    await shows(page, "#path", "its filter rules out the key");
    await part(page, "select").press("ArrowDown");
    await click(page, "Flip a bit");
    await shows(page, "h1", "fails with a checksum error");
    await shows(page, ".stop.damaged", "bad checksum");
  }));

test("a compaction replaces the tables that it outlines", () =>
  withPage("#storage?until=compacted", async (page) => {
    await part(page, "[aria-label=Play]").waitFor();
    await shows(page, "h1", "The compaction turned");
    await drag(page, Number(await part(page, "[type=range]").inputValue()) - 50);
    await shows(page, "h1", "A compaction merges");
    const input = await part(page, ".table.input").first().getAttribute("data-name");
    await click(page, "Next event");
    await part(page, `[data-name=${input ?? ""}]`).waitFor({ state: "detached" });
  }));

test("a rewind, a shared address and a native run give the same hash", (context) =>
  withPage(`${PAUSED}&acts=500.get.fig-03_9000.lie`, async (page) => {
    await click(page, "Tear a write");
    await shows(page, "h1", "Recovery truncated");
    await drag(page, 15_000);
    const [expected, shared] = [await hash(page), await address(page)];
    const acts = "500.get.fig-03_1600.tear";
    assert.equal(new URLSearchParams(shared).get("acts"), acts);
    await part(page, "h1").click();
    await moved(page, () => page.keyboard.press("ArrowLeft"));
    await drag(page, 100);
    await drag(page, 15_000);
    assert.equal(await hash(page), expected);
    await withPage(`#storage?${shared}`, async (other) =>
      assert.equal(await hash(other), expected),
    );
    await context.test("natively", (native) => {
      const examples = given(native, "EXAMPLES");
      if (examples === null) return;
      const printed = execFileSync(join(examples, "replay_storage"), ["1", acts, "15000"]);
      assert.equal(printed.toString().trim(), expected);
    });
  }));

test("a mangled address gets a message", async () => {
  for (const [query, message] of Object.entries({
    "acts=5.melt": "is not an action",
    "at=-1": "whole milliseconds",
    "at=0&hash=0": "a different hash",
  })) {
    await withPage(`#storage?${query}`, (page) => page.getByText(message).waitFor());
  }
});

test("writes that stop for a damaged table name it, and the end of a run takes no action", () =>
  withPage("#storage?seed=1&acts=15000.flip-table.76&at=599950", async (page) => {
    await shows(page, "h1", "because table 76 is corrupt");
    await drag(page, 600_000);
    await click(page, "Get a key");
    await page.locator("[role=alert]", { hasText: "The run has ended" }).waitFor();
  }));
