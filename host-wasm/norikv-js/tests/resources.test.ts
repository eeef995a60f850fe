/** What a store takes from its process and its disk: space, memory and open files. */

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import type { Database, NoriError } from "../js/api.ts";
import { openWith } from "../js/api/database.ts";
import { inMemory } from "../js/store/memory.ts";
import { Store } from "../js/store/store.ts";
import { initSync } from "../js/wasm/norikv_js.js";
import { folder, inProcess, open, ROOT } from "./support/common.ts";

const MIB = 1 << 20;

const tables = (path: string) =>
  readdirSync(path).flatMap((name) => (name.endsWith(".sst") ? [join(path, name)] : []));

const tableBytes = (path: string) => tables(path).reduce((sum, it) => sum + statSync(it).size, 0);

/** Puts values that do not compress, 16 to a MiB. */
async function fill(db: Database, mebibytes: number) {
  for (let at = 0; at < 16 * mebibytes; at++) await db.put(String(1e4 + at), randomBytes(MIB / 16));
}

test("compact frees what no snapshot shows, while other calls go on", async () => {
  const path = folder();
  const [db, other] = [await open(path), await open(path)];
  await fill(db, 6);
  const snapshot = other.snapshot();
  await other.clear({ gt: "10000" });
  const ended: string[] = [];
  await Promise.all([
    db.compact().then(() => ended.push("compact")),
    db.compact(),
    db.put("later", "1").then(() => ended.push("put")),
  ]);
  assert.deepEqual(ended, ["put", "compact"]);
  assert.equal((await other.keys({ snapshot }).toArray()).length, 96);
  await other.close();
  await db.compact();
  assert.ok(tableBytes(path) < MIB / 8, String(tableBytes(path)));
  assert.deepEqual(await db.keys().toArray(), ["10000", "later"]);
  await Promise.all([assert.rejects(db.compact(), { code: "CLOSED" }), db.close()]);
});

test("a compaction that cannot write says why, and loses nothing", () => {
  const script = `
    const fs = (await import("node:fs")).default;
    const db = await norikv.open(path);
    await db.put("key", "value");
    const { openSync } = fs;
    fs.openSync = (name, ...rest) => {
      if (name.endsWith(".sst")) throw Object.assign(new Error("full"), { code: "ENOSPC" });
      return openSync(name, ...rest);
    };
    (await import("node:module")).syncBuiltinESMExports();
    console.log((await db.compact().catch((error) => error)).code, await db.get("key"));`;
  assert.equal(inProcess(script, folder()), "QUOTA value");
});

for (const [how, end] of Object.entries({ closes: "await db.close()", "just ends": "" }))
  test(`space comes back in a process that writes once and ${how}`, async () => {
    const path = folder();
    const db = await open(path);
    await fill(db, 8);
    await db.compact();
    await db.close();
    for (const call of ["clear()", "put('runs', '1')"])
      inProcess(`const db = await norikv.open(path); await db.${call}; ${end}`, path);
    assert.ok(tableBytes(path) < MIB, String(tableBytes(path)));
  });

test("a full store in memory says so, keeps its keys, and takes puts after deletes", async () => {
  initSync({ module: readFileSync(join(ROOT, "js/wasm/norikv_js_bg.wasm")) });
  const db = await openWith(() => Promise.resolve(new Store(inMemory(4 * MIB)).direct()), "it");
  for (let round = 0; round < 2; round++) {
    const error = (await fill(db, 16).catch((error: unknown) => error)) as NoriError;
    assert.match(`${error.code}: ${error.message}`, /^QUOTA: the in-memory store is full/);
    assert.ok((await db.scan({ bytes: true }).toArray()).length >= 16 * 4);
    await db.clear();
  }
  await db.close();
});

test("a store in memory leaves the engine's memory to other stores", () => {
  const script = `
    const { randomBytes } = await import("node:crypto");
    const [durable, cache] = [await norikv.open(path), await norikv.open("it", { memory: true })];
    for (let at = 10; at < 74; at++) await cache.put(String(at), randomBytes(1 << 20));
    await durable.put("key", randomBytes(1 << 20));
    console.log((await cache.keys().toArray()).length);`;
  // 48 MiB.
  assert.equal(inProcess(script, folder(), [process.execPath, "--wasm-max-mem-pages=768"]), "64");
});

test("a store may have more tables than its process may open files", () => {
  const script = `
    const { randomBytes } = await import("node:crypto");
    let db = await norikv.open(path);
    for (let at = 10; at < 70; at++) await db.put(String(at), randomBytes(1800 << 10));
    await db.close();
    db = await norikv.open(path);
    console.log((await db.keys().toArray()).length);`;
  const [path, limited] = [folder(), ["sh", "-c", 'ulimit -n 64 && exec "$0" "$@"']];
  assert.equal(inProcess(script, path, [...limited, process.execPath]), "60");
  assert.ok(tables(path).length >= 50, String(tables(path).length));
});

test("open says so when the process may open no more files", () => {
  const script = `
    const { closeSync, openSync } = await import("node:fs");
    const [held, outcomes] = [[], new Set()];
    for (let db, spare = 0; !db; spare++) {
      try {
        for (;;) held.push(openSync("/dev/null"));
      } catch {}
      for (let count = 0; count < spare; count++) closeSync(held.pop());
      db = await norikv.open(path).catch(({ code, message }) => {
        outcomes.add(code + " " + (/EMFILE/.exec(message) ?? message));
      });
    }
    console.log([...outcomes].join());`;
  const limited = ["sh", "-c", 'ulimit -n 64 && exec "$0" "$@"', process.execPath];
  assert.equal(inProcess(script, folder(), limited), "IO EMFILE");
});

test("a table that is removed while its file is closed closes the store", async () => {
  const path = folder();
  let db = await open(path);
  await db.put("key", "value");
  await db.compact();
  await db.close();
  db = await open(path);
  // All stores share the bound.
  const others = await Promise.all(Array.from({ length: 33 }, () => open(folder())));
  for (const other of others) await other.put("key", "value").then(() => other.compact());
  for (const table of tables(path)) rmSync(table);
  await assert.rejects(db.get("key"));
  await assert.rejects(db.put("key", "lost"), { code: "CLOSED" });
  for (const it of [db, ...others]) await it.close();
});
