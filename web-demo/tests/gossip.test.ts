/** The gossip view, with few members so that the engine is quick. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";

import type { Page } from "playwright-core";

import { Layout } from "../src/gossip/layout";
import type { View } from "../src/kit/view";
import { given } from "./serve.js";
import { inspect, withPage } from "./support/browser";

const MEMBERS = 50;
const RUN = `#gossip?seed=1&members=${MEMBERS}`;

const view = (page: Page) => page.locator("nori-gossip");
const idle = (page: Page) => page.locator('nori-gossip[aria-busy="false"]').waitFor();
const shows = (page: Page, selector: string, hasText: string | RegExp) =>
  view(page).locator(selector, { hasText }).first().waitFor();
const click = (page: Page, name: string) =>
  view(page).getByRole("button", { name, exact: true }).click();
const slide = (page: Page, name: string, position: number) =>
  page.getByRole("slider", { name }).fill(String(position));

/** Opens a paused run. */
const withRun = (query: string, use: (page: Page) => Promise<void>) =>
  withPage(`${RUN}&${query}`, async (page) => {
    await idle(page);
    await use(page);
  });

async function moment(page: Page) {
  await idle(page);
  return {
    at: Number(await page.locator("#timeline").getAttribute("aria-valuenow")),
    hash: await page.locator("#hash").textContent(),
    tally: await page.locator("#tally").innerText(),
    member: await page.locator("#member").innerText(),
    address: await view(page).evaluate((element: View) => element.address().toString()),
  };
}

/** A point of a member's cell, below its number. */
async function cell(page: Page, member: number) {
  const box = await page.locator("canvas").boundingBox();
  assert.ok(box);
  const [x, y] = new Layout(MEMBERS, box.width, box.height).centre(member);
  return { x, y: y + 12 };
}

const colour = async (page: Page, member: number) =>
  page
    .locator("canvas")
    .evaluate(
      (canvas: HTMLCanvasElement, { x, y }) =>
        canvas.getContext("2d")?.getImageData(x, y, 1, 1).data.join(),
      await cell(page, member),
    );

test("the news of a death reaches every member, and so does that of a restart", () =>
  withRun("at=1000", async (page) => {
    await shows(page, "#tally", "50 considered alive");
    await click(page, "Kill a member");
    await shows(page, "h1", "Member 24 is dead, and nobody knows yet.");
    await shows(page, "#member", "1 of 49 entries is wrong");
    for (const title of [
      "A rumour spreads",
      "Everyone suspects",
      "declared faulty",
      "Everyone knows",
    ]) {
      await click(page, "Next event");
      await shows(page, "h1", title);
    }
    await shows(page, "#tally", "49 say faulty");
    await shows(page, "#member", "0 of 49 entries are wrong");
    await shows(page, "#curves li", /all knew in \d/);
    assert.equal(await colour(page, 1), "22,32,28,255");
    assert.ok((await page.locator(".packet").count()) > 0);
    await inspect(page, "gossip");

    await page.getByLabel("Selected member").fill("24");
    await page.keyboard.press("Enter");
    await click(page, "Restart it");
    await shows(page, "#tally", "49 wrongly say faulty");
    await click(page, "Next event");
    await shows(page, "h1", "Everyone considers member 24 alive.");
  }));

test("a member can be selected and killed by pointer and by keyboard", () =>
  withRun("at=0", async (page) => {
    const canvas = page.locator("canvas");
    await canvas.click({ position: await cell(page, 13) });
    await shows(page, "#member", "Member 13’s view");
    await click(page, "How others see it");
    await shows(page, "#tally", "49 say alive");
    await click(page, "Show all members");
    await shows(page, "#tally", "50 considered alive");
    await canvas.click({ position: await cell(page, 13) });
    await shows(page, ".tag", "13 is dead");
    await canvas.press("ArrowRight");
    await canvas.press("Enter");
    await shows(page, ".tag", "14 is dead");
    await canvas.press("r");
    await shows(page, ".tag", "14 is running");
    await click(page, "Kill it");
    await shows(page, "#member", "Actual state: 2 dead");
    await click(page, "Start over");
    await shows(page, "#member", "Actual state: 0 dead");
  }));

test("stalled members call healthy ones faulty only without Lifeguard", () =>
  withRun("at=0", async (page) => {
    await click(page, "Stall 10 members");
    await shows(page, "h1", "10 members stall");
    assert.equal(await page.locator(".stalled").count(), 10);
    await click(page, "Next event");
    await shows(page, "h1", "With Lifeguard, no healthy member");
    await click(page, "Rerun without Lifeguard");
    await shows(page, "h1", "Without Lifeguard, healthy members");
    await click(page, "Pause");
    await shows(page, "#curves li", /Lifeguard off\s+[1-9]/);
    await shows(page, "#curves li", /Lifeguard on\s+0 in 16.0 s/);
    await click(page, "End the stalls");
    await shows(page, "h1", "50 members are running");
  }));

test("the settings change the run, and its curve stays for comparison", () =>
  withRun("acts=0.kill.4&at=15000&about=0", async (page) => {
    await slide(page, "Packet loss", 30);
    await shows(page, ".sliders", "30 %");
    await slide(page, "Stalled", 2);
    await shows(page, "h1", "2 members stall");
    await slide(page, "Stalled", 0);
    await shows(page, "h1", "The network loses 30 %");
    await page.getByLabel("Speed").selectOption("0.2");
    await slide(page, "Members", 1);
    await shows(page, "#curves li", "20 members, Lifeguard on");
    await page.getByRole("switch", { name: "Lifeguard", checked: true }).click();
    await shows(page, "#curves li", "20 members, Lifeguard off");
    await shows(page, "#curves li", /50 members, Lifeguard on\s+all knew/);
  }));

test("a rewind and an action in the past give the same moment as their addresses", () =>
  withRun("acts=500.kill.4_9000.kill.5&at=12000", async (page) => {
    const reopens = async () => {
      const here = await moment(page);
      await withPage(`#gossip?${here.address}`, async (other) =>
        assert.deepEqual(await moment(other), here),
      );
      return here;
    };
    const end = await moment(page);
    await click(page, "Previous event");
    assert.ok((await moment(page)).at < end.at);
    const timeline = page.locator("#timeline");
    await timeline.press("End");
    assert.deepEqual(await moment(page), end);
    await timeline.dragTo(timeline, { targetPosition: { x: 400, y: 50 } });
    assert.ok((await reopens()).at < 6000);

    await click(page, "Kill it");
    await shows(page, "h1", "Member 7 is dead");
    await timeline.press("ArrowRight");
    await idle(page);
    await slide(page, "Packet loss", 10);
    await timeline.press(" ");
    await click(page, "Pause");
    assert.match((await reopens()).address, /acts=500.kill.4_\d+.kill.7_\d+.loss.10&/);
  }));

test("an address plays until its event", () =>
  withPage(`${RUN}&acts=0.kill.4&until=spread`, async (page) => {
    await page.getByLabel("Speed").selectOption("100");
    await shows(page, "h1", "Everyone knows that member 4 is dead.");
    await view(page).getByRole("button", { name: "Play" }).waitFor();
    await page.locator("#timeline").press("ArrowDown");
    await shows(page, "h1", "Member 4 is declared faulty.");
  }));

test("a mangled address gets a message", () =>
  withRun("at=100&hash=0", async (page) => {
    await page.getByText("computes a different hash").waitFor();
    for (const [query, message] of [
      ["members=5000", "from 10 to 2000"],
      ["acts=boom", "is not an action"],
      ["until=never", "must be one of"],
      ["seed=x", "The seed must be"],
      ["members=10&acts=0.kill.11", "from 1 to 10, not 11"],
      ["members=10&at=999999999", "A run ends at"],
    ] as const) {
      await page.goto(new URL(`#gossip?${query}`, page.url()).href);
      await shows(page, ".caption", message);
    }
    await click(page, "Start a new run");
    await shows(page, "h1", "200 members are running");
  }));

test("the hash equals that of a native run", async (context) => {
  const examples = given(context, "EXAMPLES");
  if (examples === null) return;
  const acts = ["loss", "stall", "kill", "restart"].map((kind, nth) => ({
    at: nth * 2000,
    kind,
    value: 4,
  }));
  const run = JSON.stringify({ seed: "1", members: MEMBERS, lifeguard: true, acts });
  const native = execFileSync(join(examples, "replay_gossip"), [run, "19000"]).toString().trim();
  const query = acts.map(({ at, kind, value }) => `${at}.${kind}.${value}`).join("_");
  await withRun(`acts=${query}&at=19000`, async (page) =>
    assert.equal((await moment(page)).hash, native),
  );
});

test("a number that is no member kills nobody", () =>
  withRun("at=500", async (page) => {
    await page.getByLabel("Selected member").fill("99");
    await click(page, "Kill it");
    assert.doesNotMatch((await moment(page)).address, /kill/);
  }));
