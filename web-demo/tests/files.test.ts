/** Runs that end: seeds of the swarm, scenarios and traces. */

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

import type { Page } from "playwright-core";

import { root } from "./serve.js";
import { inspect } from "./support/browser";
import { assertNative, button, click, go, hash, says, sim, warns, withRun } from "./support/run";

const OVER = "The run finished with no violations.";
const fixture = (name: string) => join(root, "tests/fixtures", name);
const choose = (page: Page, name: string, buffer: Buffer) =>
  page
    .locator("input[type=file]")
    .setInputFiles({ name, buffer, mimeType: "application/octet-stream" });
const steps = async (page: Page) =>
  Number((await page.locator("#steps").innerText()).replaceAll(",", ""));

test("a seed ends with its native hash, and can be rewound within its final checks", () =>
  withRun("?seed=7&to=end", async (page) => {
    await says(page, OVER);
    assert.equal(await hash(page), sim("--seed", "7")[0]?.trace_hash);
    const last = await steps(page);
    const playhead = page.getByLabel("Playhead");
    await playhead.fill(String(Number(await playhead.getAttribute("max")) - 500));
    await assertNative(page);
    assert.ok((await steps(page)) < last);
    await click(page, "Fork from here");
    await warns(page, "Actions are disabled during the final checks");
  }));

test("a released address opens its cluster at its step", () =>
  withRun("?cluster=42&to=2000&paused", async (page) => {
    assert.equal(await hash(page), sim("--seed", "42", "--steps", "2000")[0]?.trace_hash);
  }));

test("a dropped scenario ends with its native hash, and a bad file leaves the run alone", () =>
  withRun("#cluster?at=2000", async (page) => {
    const [text, before] = [readFileSync(fixture("kill.toml"), "utf8"), await hash(page)];
    await choose(page, "typo.toml", Buffer.from(text.replace("for_ms", "for_s")));
    await warns(page, /typo.toml cannot be opened[^]*for_s/);
    await choose(page, "cut.trace", readFileSync(fixture("mutant.trace")).subarray(0, -5));
    await warns(page, "truncated");
    await choose(page, "noise.bin", Buffer.from([0xff, 0xfe, 0xfd]));
    await warns(page, "neither a trace nor a scenario");
    assert.equal(await hash(page), before);
    const dataTransfer = await page.evaluateHandle((text) => {
      const files = new DataTransfer();
      files.items.add(new File([text], "kill.toml"));
      return files;
    }, text);
    await page.dispatchEvent("body", "drop", { dataTransfer });
    await click(page, "Go to end");
    await says(page, OVER);
    assert.equal(await hash(page), sim("--scenario", fixture("kill.toml"))[0]?.trace_hash);
  }));

test("the menu starts a seed, and opens each scenario that it offers", () =>
  withRun("#cluster?at=2000", async (page) => {
    await click(page, "seed 42");
    await inspect(page, "menu");
    const names = await page.locator(".scenarios a").allInnerTexts();
    await page.getByLabel("Run type").selectOption("Eight groups");
    await button(page, "Start").click();
    await page.getByLabel("Group").filter({ hasText: "Group 7" }).waitFor();
    for (const name of names.filter((name) => !name.includes("gossip"))) {
      await go(page, `cluster?scenario=${name}&at=500`);
      assert.ok((await steps(page)) > 0, name);
    }
    await click(page, /^seed/);
    await page.getByText("thousand-member-gossip").click();
    await page.locator("nori-gossip", { hasText: "1,000" }).waitFor();
  }));

test("the address and the trace of a failing seed open at the event that broke", async (context) => {
  const folder = mkdtempSync(join(tmpdir(), "norikv-page-"));
  context.after(() => rmSync(folder, { recursive: true }));
  const trace = join(folder, "broken.trace");
  const [report] = sim(
    "--scenario",
    fixture("flood.toml"),
    "--seed",
    "1",
    "--trace",
    trace,
    "--page",
    "index.html",
  );
  assert.ok(report?.address && report.violation);
  const { violation } = report;
  await withRun(report.address, async (page) => {
    await says(page, violation);
    assert.equal(await steps(page), report.steps);
    assert.equal(await page.locator(".node .severed").count(), 1);
    await page.screenshot({ path: join(root, "test-output/broken.png") });
    await click(page, "Go back 100 steps");
    assert.equal(await steps(page), report.steps - 100);
    await page.getByText("No violations").waitFor();
    await choose(page, "broken.trace", readFileSync(trace));
    await warns(page, "The replay matches");
    await says(page, violation);
    await choose(page, "mutant.trace", readFileSync(fixture("mutant.trace")));
    await warns(page, /does not match.*record \d+ of \d+/);
  });
});

test("the trace of a seed has a short address", (t) =>
  withRun("#cluster?at=0", async (page) => {
    const folder = mkdtempSync(join(tmpdir(), "norikv-trace-"));
    t.after(() => rmSync(folder, { recursive: true }));
    const path = join(folder, "seed.trace");
    sim("--seed", "7", "--trace", path);
    await choose(page, "seed.trace", readFileSync(path));
    await warns(page, "The replay matches");
    assert.match(page.url(), /run=swarm&seed=7/);
  }));
