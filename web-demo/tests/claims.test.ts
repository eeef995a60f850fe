/** Checks every sentence of the lessons against the engine. After an engine change, run `npm run find`. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { COURSE } from "../src/lessons/course";
import { CLAIMS } from "./claims/all";
import { always, BACKGROUND, record } from "./claims/evidence";

for (const { lesson, step } of COURSE)
  test(`${lesson.name}, ${step.name}`, async (context) => {
    const claim = CLAIMS[step.name];
    assert.ok(claim, "the step has no claims");
    const sentences = `${step.title} ${step.why}`.replaceAll("*", "").split(/(?<=[.?]) /);
    const checks = Object.entries(claim.says);
    assert.equal(checks.length, sentences.length, "each sentence needs one check");
    const seen = record(step);
    for (const [nth, [fragment, check]] of checks.entries()) {
      assert.ok(sentences[nth]?.includes(fragment), `sentence ${nth + 1} lacks “${fragment}”`);
      if (check !== BACKGROUND) await context.test(sentences[nth], () => check(seen));
    }
    always(seen.onwards, (it) => it.broken, null);
    for (const frame of claim.hasFactThroughout ? seen.during : [seen.end]) {
      const frames = frame.groups > 1 ? [frame, frame.other] : [frame];
      assert.equal(step.fact({ frame, frames, past: frame.events }), claim.fact(frame));
    }
  });
