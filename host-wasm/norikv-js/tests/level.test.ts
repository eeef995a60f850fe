/** The test suite of `abstract-level`, on directories. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { createRequire } from "node:module";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { test } from "node:test";

import type * as level from "../js/level.ts";
import { folder, ROOT } from "./support/common.ts";

const require = createRequire(import.meta.url);
const { NoriLevel } = (await import(join(ROOT, "dist/level.js"))) as typeof level;
const suite = require("abstract-level/test") as (options: object) => void;
const tape = require("tape") as { createStream(options: object): Readable };

test("the suite of abstract-level passes", async (context) => {
  const assertions: { ok: boolean }[] = [];
  const events = tape.createStream({ objectMode: true });
  events.on("data", (event: { type?: string; ok: boolean }) => {
    if (event.type === "assert") assertions.push(event);
  });
  suite({ test: tape, factory: (options: object) => new NoriLevel(folder(), options) });
  await once(events, "end");
  assert.deepEqual(
    assertions.filter(({ ok }) => !ok),
    [],
  );
  assert.ok(assertions.length > 4_000);
  context.diagnostic(`${assertions.length} assertions`);
});

test("a leading U+FEFF stays in keys and values", async () => {
  const db = new NoriLevel(folder());
  const [key, value] = ["\uFEFFkey", "\uFEFFvalue"];
  await db.put(key, value);
  await db.sublevel("part").put(key, value);
  assert.deepEqual([await db.get(key), await db.get("key")], [value, undefined]);
  assert.deepEqual(await db.getMany([key]), [value]);
  assert.deepEqual(await db.iterator({ gte: key }).all(), [[key, value]]);
  assert.deepEqual(await db.sublevel("part").iterator().all(), [[key, value]]);
  await db.close();
});
