/** The API in Node: against a model, and with bad input. */

import assert from "node:assert/strict";
import fs, { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import type { Operation } from "../js/api.ts";
import { folder, open, seeded } from "./support/common.ts";

for (const memory of [false, true])
  test(`random calls agree with a map ${memory ? "in memory" : "in a directory"}`, async () => {
    const [draw, path, model] = [seeded(35), folder(), new Map<string, string>()];
    const key = () => `${"abé"[draw(3)] ?? ""}${draw(1500)}`;
    const value = () => `${draw(2) ? "ü" : ""}${draw(1e9).toString(36).repeat(draw(300))}`;
    let db = await open(path, { memory });
    for (let round = 0; round < 60; round++) {
      // No call waits for the one before it.
      const calls: Promise<unknown>[] = [];
      const expect = (actual: Promise<unknown>, expected: unknown) =>
        calls.push(actual.then((it) => assert.deepEqual(it, expected)));
      for (let call = 0; call < 100; call++) {
        const [at, to, kind] = [key(), value(), draw(100)];
        if (kind < 25) {
          expect(db.get(at), model.get(at));
        } else if (kind < 35) {
          const expected = draw(2) ? model.get(at) : "other";
          expect(db.compareAndSet(at, expected, to), expected !== "other");
          if (expected !== "other") model.set(at, to);
        } else if (kind < 36) {
          calls.push(db.clear({ prefix: at }));
          for (const it of model.keys()) if (it.startsWith(at)) model.delete(it);
        } else {
          const operations = Array.from(
            { length: draw(8) },
            (): Operation & { key: string; value?: string } =>
              draw(5)
                ? { type: "put", key: key(), value: value() }
                : { type: "delete", key: key() },
          );
          calls.push(db.batch(operations));
          for (const it of operations)
            if (it.type === "put") model.set(it.key, it.value);
            else model.delete(it.key);
        }
      }
      await Promise.all(calls);
      const [gt, lte, reverse, limit] = [key(), key(), draw(2) === 1, draw(3000)];
      const entries = [...model].filter(([it]) => it > gt && it <= lte);
      entries.sort(([a], [b]) => (a < b !== reverse ? -1 : 1));
      assert.deepEqual(
        await db.scan({ gt, lte, reverse, limit }).toArray(),
        entries.slice(0, limit),
      );
      if (!memory && round % 10 === 9) db = await db.close().then(() => open(path));
    }
    assert.deepEqual(new Map(await db.scan().toArray()), model);
    assert.ok(memory || readdirSync(path).some((name) => name.endsWith(".sst")));
    await db.close();
  });

test("a scan and a snapshot do not see later writes", async () => {
  const db = await open("it", { memory: true });
  await Promise.all(Array.from({ length: 2500 }, (_, at) => db.put(String(at), "old")));
  const snapshot = db.snapshot();
  let count = 0;
  for await (const [, value] of db.scan()) {
    if (count++ === 0) await db.clear();
    assert.equal(value, "old");
  }
  assert.deepEqual(
    [count, await db.get("7", { snapshot }), await db.get("7")],
    [2500, "old", undefined],
  );
  snapshot.close();
  await assert.rejects(db.get("7", { snapshot }), { code: "CLOSED" });
});

test("a value expires, and only a put creates a keyspace", async () => {
  const db = await open("it", { memory: true });
  await db.keyspace("written").put("short", "v", { ttlMs: 1 });
  await db.keyspace("written").put("long", "v", { ttlMs: 600_000 });
  await sleep(10);
  assert.deepEqual(await db.keyspace("written").keys().toArray(), ["long"]);
  assert.equal(await db.keyspace("read").get("long"), undefined);
  assert.deepEqual(await db.keyspaces(), ["default", "written"]);
});

test("a value is not born expired after the clock is set back", async (context) => {
  const db = await open("it", { memory: true });
  const tomorrow = Date.now() + 86_400_000;
  const clock = context.mock.method(Date, "now", () => tomorrow);
  await db.put("before", "v", { ttlMs: 60_000 });
  await db.get("before");
  clock.mock.restore();
  await db.put("after", "v", { ttlMs: 60_000 });
  assert.equal(await db.get("after"), "v");
});

test("the longest key can bound a range", async () => {
  const [db, key] = [await open("it", { memory: true }), "k".repeat(65_533)];
  await Promise.all([db.put(key, ""), db.put("l", ""), db.clear({ lte: key })]);
  assert.deepEqual(await db.keys().toArray(), ["l"]);
});

test("text and bytes come back as they were", async () => {
  const db = await open("it", { memory: true });
  const bytes = new Uint8Array([255, 255]);
  const written = db.put(bytes, bytes);
  bytes.fill(0);
  await Promise.all([written, db.put("", ""), db.put("\u{feff}🍎\0", "\u{feff}x")]);
  assert.deepEqual(await db.scan({ limit: 2 }).toArray(), [
    ["", ""],
    ["\u{feff}🍎\0", "\u{feff}x"],
  ]);
  const full = new Uint8Array([255, 255]);
  assert.deepEqual(await db.scan({ prefix: full.slice(1), bytes: true }).toArray(), [[full, full]]);
  await assert.rejects(db.get(full), { code: "NOT_TEXT" });
});

test("a bad call fails alone, and writes nothing", async () => {
  const db = await open("it", { memory: true });
  const detached = new ArrayBuffer(1);
  structuredClone(detached, { transfer: [detached] });
  const good = { type: "put", key: "bad", value: "v" } as const;
  const failures = Object.entries({
    INVALID: [
      db.put("bad", 7 as never),
      db.put("\ud800", "v"),
      db.put("bad", "v", { ttl: 5 } as never),
      db.put("bad", "v", { ttlMs: NaN }),
      db.batch([good, { type: "del", key: "a" } as never]),
      db.batch([good, { ...good, keyspace: "\0receipts" }]),
      db.clear({ prefix: undefined }),
      db.clear("prefix" as never),
      db.clear(Promise.resolve({ prefix: "z" }) as never),
      db.clear(db.keyspace("other") as never),
      db.get("good", db.snapshot() as never),
      db.put("bad", detached),
      open("it", { memory: "false" as never }),
      db.compareAndSet(...(["good", "v"] as unknown as [string, string, string])),
    ],
    TOO_LARGE: [
      db.batch([good, { ...good, key: "k".repeat(65_534) }]),
      db.put("bad", new Uint8Array((16 << 20) + 1)),
    ],
  }).flatMap(([code, calls]) => calls.map((it) => assert.rejects(it, { name: "NoriError", code })));
  await Promise.all([db.put("good", "v"), ...failures]);
  assert.deepEqual(await db.keys().toArray(), ["good"]);
  await db.close();
  await assert.rejects(db.get("good"), { code: "CLOSED" });
});

test("many reads of a large value are answered in parts", async () => {
  const db = await open("it", { memory: true });
  await db.put("large", new Uint8Array(3 << 20));
  const sizes = Array.from(
    { length: 9 },
    async () => (await db.get("large", { bytes: true }))?.length,
  );
  assert.deepEqual(await Promise.all(sizes), Array(9).fill(3 << 20));
});

test("a damaged log is reported, and leaves the directory unlocked", async () => {
  const path = folder();
  const db = await open(path);
  await db.put("key", "precious");
  await db.close();
  const file = join(path, readdirSync(path).find((name) => name.endsWith(".log")) ?? "");
  const intact = readFileSync(file, "latin1");
  writeFileSync(file, intact.replace("precious", "precioux"), "latin1");
  await assert.rejects(open(path), { code: "CORRUPT" });
  writeFileSync(file, intact, "latin1");
  assert.equal(await (await open(path)).get("key"), "precious");
});

test("a synced write waits for the disk, and a failed sync is not called a full one", async (context) => {
  const db = await open(folder());
  await db.put("first", "v");
  const sync = context.mock.method(fs, "fdatasyncSync", () => {
    throw Object.assign(new Error("full"), { code: "ENOSPC" });
  });
  syncBuiltinESMExports();
  try {
    await assert.rejects(db.compareAndSet("key", undefined, "v", { sync: true }), { code: "IO" });
  } finally {
    sync.mock.restore();
    syncBuiltinESMExports();
  }
  await assert.rejects(db.put("later", "v"), { code: "IO" });
});
