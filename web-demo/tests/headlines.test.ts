/** Needs no browser, so `npm run check` runs it: a new invariant of the simulator fails CI until it has a headline. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { BREACHES } from "../src/run/promises";
import { root } from "./serve.js";

test("each violation has a headline", () => {
  const path = join(root, "../engine-core/norikv-sim/src/cluster/violation/name.rs");
  const names = [...readFileSync(path, "utf8").matchAll(/^ +\w+: "(.+)",$/gm)].map((it) => it[1]);
  assert.deepEqual(Object.keys(BREACHES).sort(), names.sort());
});
