/** Each step of the lessons against the engine. `npm run find` mends a failure after a change of the engine. */

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import type { Page as Tab } from "playwright-core";

import { PAGES } from "../src/kit/manual";
import { COURSE, type Page } from "../src/lessons/course";
import found from "../src/lessons/found.json";
import { explained } from "../src/lessons/step";
import type { ClusterFrame } from "../src/run/types";
import { open } from "../tools/engine";
import { root } from "./serve.js";
import { inspect } from "./support/browser";
import { CLAIMS, type Evidence } from "./support/claims";
import { assertLogs } from "./support/picture";
import { button, click, idle, says, warns, withRun } from "./support/run";

/** The field's words, each with the one by which a step must explain it first. */
const JARGON: [RegExp, string][] = [
  ...(
    "node Raft log leader follower majority heartbeat timer term election candidate no-op partition " +
    "conflict SWIM probe ping ack suspect rumour gossip incarnation faulty group transaction " +
    "coordinator lock decision abort commitIndex nextIndex votedFor " +
    // No step explains these.
    "quorum lease replica durable snapshot learner linearizable acknowledge index shard campaign"
  )
    .split(" ")
    .map((word): [RegExp, string] => [new RegExp(`\\b${word}(s|e?d|ing)?\\b`, "i"), word]),
  [/\bentr(y|ies)\b/i, "entry"],
  [/\bcommit(s|ted)?\b/i, "committed"],
  [/\bvot(e|es|ed|ing)\b/i, "vote"],
  [/\belect(s|ed)?\b/i, "election"],
  [/\brefut/i, "refute"],
  [/\bsuspicion/i, "suspect"],
];

function framesAt({ step }: Page, at: number) {
  const { frameAt } = open(step.run);
  const frame = frameAt(at);
  return frame.groups > 1 ? [frame, frameAt(at, undefined, null, 1)] : [frame];
}

function evidence(page: Page): Evidence {
  const { run, from, to } = page.step;
  const { frameAt } = open(run);
  const start = frameAt(from);
  const messages = [];
  for (let at = from; at <= to && page.step.shows; at += 12) messages.push(...frameAt(at).messages);
  const [end = start, other = start] = framesAt(page, to);
  return { start, end, other, messages, news: end.events.filter(({ at }) => at > from) };
}

async function seek(tab: Tab, { step }: Page, at: number) {
  if (step.from < step.to) await tab.getByLabel("Playhead").fill(String(at));
  await idle(tab);
}

async function assertPicture(tab: Tab, page: Page, frames: ClusterFrame[]) {
  const { lesson, known, step } = page;
  for (const { id, role, term, incarnation, suspects, faulty } of frames[0]?.nodes ?? []) {
    const node = tab.locator(`[data-pick="node.${id}"]`);
    const replicas = frames.flatMap(({ nodes }) => nodes.filter((it) => it.id === id));
    const values = replicas.flatMap((it) => it.values);
    const pills = await node.locator(".pill text").allTextContents();
    assert.equal(await node.locator(".body.down").count(), Number(role === "down"), step.name);
    if (lesson.id === "swim") {
      const believed = [1, 2, 3, 4, 5].map((member) =>
        role === "down"
          ? "–"
          : faulty.includes(member)
            ? "faulty"
            : suspects.includes(member)
              ? "suspect"
              : "alive",
      );
      assert.deepEqual(await tab.locator(`[data-list="${id}"] td`).allInnerTexts(), believed);
      for (const pill of pills) assert.equal(pill, `incarnation ${incarnation}`);
      continue;
    }
    assert.deepEqual(
      pills,
      values.map(({ key, value }) => `${key} = ${value}`),
      step.name,
    );
    assert.equal(await node.locator(".locked").count(), values.filter((it) => it.locked).length);
    const leads = known.includes("leader") && replicas.some((it) => it.role === "leader");
    assert.equal(await node.locator(".body.leader").count(), Number(leads), step.name);
    if (lesson.id === "raft" && known.includes("term") && role !== "down")
      assert.match((await node.locator(".label").textContent()) ?? "", new RegExp(`term ${term}`));
  }
  if (lesson.id !== "swim" && known.includes("log"))
    for (const [nth, frame] of frames.entries())
      await assertLogs(tab.locator(".logs").nth(nth), frame, {
        hasContent: true,
        hasBands: known.includes("committed"),
      });
  const flying = frames.flatMap(({ messages }) => messages.map(({ id }) => `message.${id}`));
  for (const message of await tab.locator(".message").all())
    assert.ok(flying.includes((await message.getAttribute("data-pick")) ?? ""), step.name);
}

/** All words of the step, spoken ones included. The list of steps is a table of contents. */
const words = (tab: Tab) =>
  tab.locator(".view").evaluate((view) => {
    const copy = view.cloneNode(true) as Element;
    for (const contents of copy.querySelectorAll("select, .lessons")) contents.remove();
    const labels = [...copy.querySelectorAll("[aria-label]")].map((it) => it.ariaLabel);
    return [copy.innerHTML.replace(/<[^>]*>/g, " "), ...labels].join(" ");
  });

for (const page of COURSE)
  test(`${page.lesson.name}, ${page.step.name}: the engine does what the step says`, () => {
    const claim = CLAIMS[page.step.name];
    assert.ok(claim, "the step has no claim");
    const seen = evidence(page);
    claim.holds(seen);
    assert.equal(seen.end.broken, null);
  });

test("each step draws the engine's state, and uses no word before it is explained", () =>
  withRun("#cluster?at=2000", async (tab) => {
    await button(tab, "Learn Raft").click();
    for (const [nth, page] of COURSE.entries()) {
      const { name, title, from, to, shows } = page.step;
      if (nth > 0) await button(tab, /^Next( lesson)?$/).click();
      await says(tab, title);
      let drawn = 0;
      for (const at of new Set(
        [0.1, 0.4, 0.7, 1].map((share) => Math.round(from + (to - from) * share)),
      )) {
        await seek(tab, page, at);
        drawn += await tab.locator(".message").count();
        const text = await words(tab);
        const early = JARGON.filter(
          ([form, word]) => form.test(text) && !page.known.includes(word),
        );
        assert.deepEqual(
          early.map(([, word]) => word),
          [],
          `${name} at ${at}`,
        );
      }
      assert.ok(shows ?? drawn === 0, `${name} draws messages`);
      await assertPicture(tab, page, framesAt(page, to));
      assert.equal(await tab.locator(".fact").innerText(), CLAIMS[name]?.fact(evidence(page)));
      assert.deepEqual(await tab.locator("dfn").allInnerTexts(), explained(page.step));
    }
  }));

test("a step plays to its end, has an address, and leads into the cluster view", () =>
  withRun("#learn?lesson=raft&step=4", async (tab) => {
    await tab.locator(".message", { hasText: "x = 30" }).first().waitFor();
    await tab.locator("main[data-reached]").waitFor();
    await tab.keyboard.press("ArrowRight");
    await tab.waitForURL(/step=5/);
    await tab.getByLabel("Step", { exact: true }).selectOption({ label: "17. The paper’s names" });
    await tab.locator("[data-fact=currentTerm]", { hasText: "3" }).waitFor();
    await click(tab, "Try it yourself");
    await button(tab, new RegExp(`^Node ${found.raft.third}: leader, term 3`)).waitFor();
    await tab.evaluate(() => (location.hash = "learn?step=99"));
    await warns(tab, "no step 99");
  }));

test("the lessons pass axe in every look", async () => {
  for (const [lesson, step] of [
    ["raft", 15],
    ["swim", 5],
    ["transfer", 6],
  ] as const)
    await withRun(`#learn?lesson=${lesson}&step=${step}`, async (tab) => {
      const playhead = tab.getByLabel("Playhead");
      await playhead.fill((await playhead.getAttribute("max")) ?? "");
      await idle(tab);
      await inspect(tab, `lesson-${lesson}`);
    });
});

test("the manual has the pages to which the page links", () => {
  for (const path of Object.values(PAGES))
    assert.ok(existsSync(join(root, "..", `${path}.md`)), path);
});
