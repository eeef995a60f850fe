/** A store whose log files were deleted or emptied never opens with fewer keys. */

import assert from "node:assert/strict";
import { cpSync, readdirSync, rmSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { folder, open } from "./support/common.ts";

const CLEANINGS: Record<string, (file: string) => void> = {
  deleted: (file) => rmSync(file),
  emptied: (file) => truncateSync(file),
};

/** The large value is too small to be flushed, and keeps the last opening from merging segments. */
const VALUES = { a: "small", b: "x".repeat(1200 << 10), c: "small" };

const segmentsIn = (path: string) => readdirSync(path).filter((name) => name.endsWith(".log"));

for (const [how, clean] of Object.entries(CLEANINGS))
  test(`a store does not open while any subset of its log is ${how}`, async () => {
    const intact = folder();
    for (const [key, value] of Object.entries(VALUES)) {
      const db = await open(intact);
      await db.put(key, value, { sync: true });
      await db.close();
    }
    const segments = segmentsIn(intact).sort();
    assert.equal(segments.length, 5);
    for (let subset = 1; subset < 2 ** segments.length; subset++) {
      const path = folder();
      cpSync(intact, path, { recursive: true });
      const cleaned = segments.filter((_, bit) => ((subset >> bit) & 1) === 1);
      for (const name of cleaned) clean(join(path, name));
      await assert.rejects(open(path), { code: "CORRUPT" }, cleaned.join());

      // The failed opening has erased nothing, so it is enough to put the files back.
      for (const name of cleaned) cpSync(join(intact, name), join(path, name));
      const db = await open(path);
      assert.deepEqual(await db.keys().toArray(), Object.keys(VALUES), cleaned.join());
      await db.close();
      rmSync(path, { recursive: true });
    }
  });
