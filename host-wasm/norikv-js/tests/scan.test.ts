/** The pages of a scan: they cost what the loop uses, and add up to the range. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { open } from "./support/common.ts";
import { trafficOf } from "./support/traffic.ts";

const KEYS = Array.from({ length: 3000 }, (_, at) => String(at).padStart(4, "0"));
/** A key, a value, and their lengths. */
const ENTRY_BYTES = 100;

async function filled() {
  const db = await open("it", { memory: true });
  await db.batch(KEYS.map((key) => ({ type: "put", key, value: "v".repeat(ENTRY_BYTES - 6) })));
  return db;
}

async function take<Item>(all: AsyncIterable<Item>, count = Infinity) {
  const items = [];
  for await (const item of all) if (items.push(item) === count) break;
  return items;
}

test("a loop that ends early reads about what it uses, and frees its snapshot", async (context) => {
  const db = await filled();
  for (const options of [{}, { reverse: true }, { limit: 900 }])
    for (const count of [1, 9, 50, 200]) {
      const { bytes, hasSnapshot } = await trafficOf(context, async () => {
        assert.equal((await take(db.scan(options), count)).length, count);
        await db.get("none");
      });
      assert.ok(bytes <= (4 * count + 8) * ENTRY_BYTES, `${bytes} bytes for ${count} entries`);
      assert.ok(!hasSnapshot);
    }
});

test("a whole scan takes few pages", async (context) => {
  const db = await filled();
  assert.equal((await trafficOf(context, () => db.scan().toArray())).replies, 3);
  assert.ok((await trafficOf(context, () => take(db.scan()))).replies <= 8);
});

test("a scan frees its snapshot with the last page, although nobody ends it", async (context) => {
  const db = await filled();
  const { hasSnapshot } = await trafficOf(context, async () => {
    await db.scan({ lt: "0003" }).pages().next();
    await db.get("none");
  });
  assert.ok(!hasSnapshot);
});

test("a range or a limit may end anywhere in a page", async () => {
  const db = await filled();
  for (const count of [0, 1, 7, 8, 9, 39, 40, 41, 680, 1680, 1681]) {
    const [first, last] = [KEYS.slice(0, count), KEYS.toReversed().slice(0, count)];
    assert.deepEqual(await take(db.keys({ limit: count })), first);
    assert.deepEqual(await take(db.keys({ lt: KEYS[count] })), first);
    assert.deepEqual(await take(db.keys({ limit: count, reverse: true })), last);
    assert.deepEqual(await take(db.keys({ gt: KEYS.at(-count - 1), reverse: true })), last);
  }
});

test("short pages and large entries come from one moment", async () => {
  for (const length of [1, 65_533]) {
    const db = await open("it", { memory: true });
    const keys = KEYS.slice(0, 20).map((key) => key.padEnd(length));
    for (const limit of [8, 20]) {
      await db.batch(keys.map((key) => ({ type: "put", key, value: "" })));
      const seen = [];
      for await (const key of db.keys({ limit })) if (seen.push(key) === 1) await db.clear();
      assert.deepEqual(seen, keys.slice(0, limit));
    }
  }
});
