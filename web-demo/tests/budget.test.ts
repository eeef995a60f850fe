/** The download budget of the published demo (`cargo xtask web --release`), in bytes with gzip. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { sizes } from "../tools/sizes";
import { withRun } from "./support/run";

const BUDGET = { slim: 1_500_000, full: 2_000_000, scripts: 87_938, lessons: 12_800 };

test("the modules and the scripts stay within their bytes", () => {
  const now = sizes();
  for (const name of ["slim", "full", "scripts", "lessons"] as const)
    assert.ok(now[name] <= BUDGET[name], `${name}: ${now[name]} bytes with gzip`);
});

test("the home page fetches one module, once, and no lesson", () =>
  withRun("", async (page) => {
    const fetched = await page.evaluate(() =>
      performance.getEntriesByType("resource").map(({ name }) => name),
    );
    assert.equal(fetched.filter((name) => name.endsWith(".wasm")).length, 1);
    assert.ok(!fetched.some((name) => name.includes("lessons-")));
  }));
