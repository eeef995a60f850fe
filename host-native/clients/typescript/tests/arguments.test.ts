import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { runInNewContext } from "node:vm";

import { Client, compareVersions, text } from "../src/core.ts";
import { header, json, ndjson, node, refuse, version, written } from "./mock.ts";

test("a bad argument is refused before anything is sent", async (t) => {
  const { endpoint, seen } = await node(t, written(1));
  const db = new Client(endpoint) as unknown as Record<string, (...args: unknown[]) => unknown>;
  const calls: [string, ...unknown[]][] = [
    ["get", undefined],
    ["get", "\ud800"],
    ["get", "k", { consistency: "eventual" }],
    ["get", "k", { signal: new AbortController() }],
    ["get", "k", { idempotencyKey: "a" }],
    ["incr", "k", 1, { idempotencyKey: "" }],
    ["put", "k", "v", { idempotencyKey: "a\nb" }],
    ["compareAndSet", "k", "a", "b", { ttl: 1 }],
    ["getMany", "abc"],
    ["put", "k", 5],
    ["put", "k", "v", 60],
    ["put", "k", "v", { ttl: 60 }],
    ["put", "k", "v", { ttlMs: 0 }],
    ["put", "k", "v", { ttlMs: 1, expiresAtMs: 1 }],
    ["put", "k", "v", { ifVersion: undefined }],
    ["put", "k", "v", { ifVersion: "1-1", ifAbsent: true }],
    ["delete", "k", { ifAbsent: true }],
    ["incr", "k", 2 ** 53],
    ["incr", "k", 2n ** 63n],
    ["expire", "k", 60],
    ["batch", [{ op: "get", key: "k" }]],
    ["batch", [null]],
    ["scan", { from: "a" }],
    ["count", "prefix"],
    ["deleteRange"],
    ["deleteRange", {}],
    ["deleteRange", { prefix: "" }],
    ["deleteRange", { prefix: undefined, end: "b" }],
    ["deleteRange", { prefix: "a", start: new Uint8Array() }],
    ["deleteRange", { start: "a", end: undefined }],
    ["deleteRange", { prefix: "", confirm: "false" }],
    ["txn", { compare: undefined }],
    ["txn", { compare: [{ key: "k", value: undefined }] }],
    ["txn", { compare: [{ key: "k", exists: undefined }] }],
    ["txn", { compare: [{ key: "k", exists: true, value: "v" }] }],
    ["txn", { then: [{ op: "put", key: "k", value: "v", ttl_ms: 1 }] }],
    ["run", {}],
    ["watch", "p", { cursor: 1 }],
    ["lock", "k", { ttlMs: 2 ** 31 }],
  ];
  for (const [name, ...args] of calls) {
    const call = Promise.resolve().then(() => db[name]?.(...args));
    await assert.rejects(call, { code: "invalid", applied: "no" }, inspect([name, args]));
  }
  const large = new Client(endpoint).put("k", new Uint8Array(3 << 20));
  await assert.rejects(large, { code: "too_large", applied: "no" });
  assert.equal(seen.length, 0);
});

test("an endpoint is a scheme, a host and a port", () => {
  for (const bad of [[], "", "db", "::1:70", "db:1/kv", "ftp://db:1", "db:70000", "a:1,,b:1"]) {
    assert.throws(() => new Client(bad), { code: "invalid" }, inspect(bad));
  }
  const { endpoints } = new Client("db:1, [::1]:2,https://db/,https://db:443,http://db");
  assert.deepEqual(endpoints, ["http://db:1", "http://[::1]:2", "https://db", "http://db"]);
});

test("a token travels in plain text only on loopback, or on request", () => {
  const token = "secret";
  for (const far of [
    "db.invalid:1",
    "127.0.0.1.invalid:1",
    "localhost:1,http://localhost.invalid",
  ]) {
    assert.throws(() => new Client(far, { token }), { code: "invalid", message: /plain text/ });
    assert.ok(new Client(far, { token, allowPlaintextToken: true }));
  }
  assert.ok(new Client("localhost:1,127.0.0.2:1,[::1]:1,https://db.invalid", { token }));
});

test("neither the client nor an error shows the token", async (t) => {
  const { endpoint, seen } = await node(t, refuse("forbidden"));
  const db = new Client(endpoint, { token: "secret\n" });
  const isDiscreet = (it: unknown) =>
    !inspect(it, { showHidden: true, depth: 9 }).includes("secret");
  assert.ok(isDiscreet(db));
  await assert.rejects(db.get("k"), isDiscreet);
  assert.equal(seen[0]?.headers.authorization, "Bearer secret");
  assert.throws(() => new Client(endpoint, { token: "secret\nmore" }), isDiscreet);
  assert.throws(() => new Client("http://user:secret@localhost:1"), isDiscreet);
});

test("numbers of 64 bits stay exact, and text that looks like them stays text", async (t) => {
  const [big, value] = [2n ** 63n - 1n, '{"term":1,"by":"2"}'];
  const result = `{"value":${JSON.stringify(value)},"version":{"term":${big},"index":${big}}}`;
  const { endpoint, seen } = await node(t, json(`{"succeeded":true,"results":[${result}]}`));
  const { results } = await new Client(endpoint).txn({
    compare: [{ key: "k", version: `1-${big}` }],
    then: [{ op: "incr", key: value, by: -big }],
  });
  assert.deepEqual([text(results[0]?.value), results[0]?.version], [value, `${big}-${big}`]);
  const compare = `{"key":"k","version":{"term":1,"index":${big}}}`;
  const step = `{"op":"increment","key":${JSON.stringify(value)},"by":-${big}}`;
  assert.equal(seen[0]?.body, `{"compare":[${compare}],"then":[${step}],"else":[]}`);
  assert.ok(compareVersions("1-9", "1-10") < 0 && compareVersions(`1-${big}`, `1-${big - 1n}`) > 0);
});

test("keys keep their bytes, also dots and arrays of another realm", async (t) => {
  const { endpoint, seen } = await node(t, written(1));
  const db = new Client(endpoint);
  await db.put("..", "");
  await db.put(runInNewContext("Uint8Array.of(255, 43, 0)") as Uint8Array, "");
  assert.deepEqual(
    seen.map(({ url }) => url.split("&")[0]),
    ["/kv/?key=..", "/kv/?key=%ff%2b%00"],
  );
  assert.equal(text(Uint8Array.of(0xef, 0xbb, 0xbf)), "\ufeff");
  assert.throws(() => text(Uint8Array.of(255)), { code: "invalid" });
});

test("a scan passes on both cursors, and asks for no more than its limit", async (t) => {
  const page = (key_b64: string, position: string) => {
    const lines = [
      { event: "cursor", cursor: position },
      { key_b64, version: version(1) },
    ];
    return json(ndjson(lines), 200, { "norikv-cursor": "nkc1.more" });
  };
  const { endpoint, seen } = await node(t, page("/g==", "first"), page("/w==", "second"));
  const scan = new Client(endpoint).scan({ limit: 2, keysOnly: true });
  assert.throws(() => scan.cursor, { code: "invalid" });
  const keys = [];
  for await (const { key } of scan) keys.push(...key);
  assert.deepEqual([keys, scan.cursor, seen.length], [[254, 255], "second", 2]);
  assert.match(seen[1]?.url ?? "", /cursor=nkc1\.more&watch_cursor=first&limit=1&/);
});

test("every read sends its consistency level", async (t) => {
  const { endpoint, seen } = await node(t, refuse("forbidden"));
  const db = new Client(endpoint, { attemptTimeoutMs: 20_000 });
  const options = { consistency: "stale_ok" } as const;
  await Promise.allSettled([
    db.get("k", options),
    db.getEntry("k", options),
    db.getMany(["k"], options),
    db.count(options),
    db.scan(options)[Symbol.asyncIterator]().next(),
  ]);
  assert.deepEqual(
    seen.map(({ query }) => query.get("consistency")),
    Array(5).fill("stale_ok"),
  );
});

test("every write sends the caller's idempotency key, without an age", async (t) => {
  const { endpoint, seen } = await node(t, refuse("forbidden"));
  const db = new Client(endpoint, { attemptTimeoutMs: 20_000 });
  const options = { idempotencyKey: "order-7" };
  const steps = [{ op: "delete", key: "k" }] as const;
  await Promise.allSettled([
    db.put("k", "v", options),
    db.delete("k", options),
    db.incr("k", 1, options),
    db.expire("k", { ttlMs: 1, ...options }),
    db.persist("k", options),
    db.compareAndSet("k", "a", "b", options),
    db.batch(steps, options),
    db.txn({ then: steps }, options),
  ]);
  assert.deepEqual(header(seen, "idempotency-key"), Array(8).fill("order-7"));
  assert.deepEqual(header(seen, "idempotency-key-age"), Array(8).fill(undefined));
});

test("expire and persist send their condition", async (t) => {
  const { endpoint, seen } = await node(t, written(3));
  const db = new Client(endpoint, { attemptTimeoutMs: 20_000 });
  await db.expire("k", { ttlMs: 1, ifVersion: "1-1" });
  await db.persist("k", { ifVersion: "1-2" });
  assert.deepEqual(header(seen, "if-match"), ['"1-1"', '"1-2"']);
});
