/** The page may grow by a tenth before somebody has to decide that it should. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { sizes } from "../tools/sizes";
import { withRun } from "./support/run";

const REACHED = { slim: 993546, full: 1421280, scripts: 79944, lessons: 11637 };

test("the modules and the scripts stay within their bytes", () => {
  const now = sizes();
  for (const name of ["slim", "full", "scripts", "lessons"] as const)
    assert.ok(now[name] <= REACHED[name] * 1.1, `${name}: ${now[name]} bytes with gzip`);
});

test("the home page fetches one module, once, and no lesson", () =>
  withRun("", async (page) => {
    const fetched = await page.evaluate(() =>
      performance.getEntriesByType("resource").map(({ name }) => name),
    );
    assert.equal(fetched.filter((name) => name.endsWith(".wasm")).length, 1);
    assert.ok(!fetched.some((name) => name.includes("lessons-")));
  }));
