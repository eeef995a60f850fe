import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";

import { Client } from "../src/core.ts";
import { type Reply, hangUp, header, json, node, refuse, skipTime, version } from "./mock.ts";
import { written } from "./mock.ts";

const options = { attemptTimeoutMs: 20_000 };
const burst = (db: Client, length: number) => Array.from({ length }, () => db.put("k", "v"));

/** Answers 32 requests at a time. Each wave takes `ms`. */
function waves(t: TestContext, ms: number, reply: Reply): Reply {
  const skip = skipTime(t);
  const held: Parameters<Reply>[] = [];
  return (...request) => {
    if (held.push(request) < 32) return;
    skip(ms);
    for (const each of held.splice(0)) reply(...each);
  };
}

test("32 calls run at once, and a lock does not queue behind them", async (t) => {
  const fetched = t.mock.method(globalThis, "fetch");
  let open: () => void = () => undefined;
  const gate = new Promise<void>((resolve) => (open = resolve));
  const reply = json({ version: version(1), existed: true });
  const { endpoint } = await node(t, (response, request) => {
    if (request.query.get("key") === "lock") reply(response, request);
    else void gate.then(() => reply(response, request));
  });
  const db = new Client(endpoint, options);
  const puts = Promise.all(burst(db, 40));
  await setImmediate();
  const running = fetched.mock.callCount();
  await (await db.lock("lock", { ttlMs: 60_000 })).release();
  open();
  await puts;
  assert.equal(running, 32);
});

test("a queued call outlasts the timeout while nodes serve", async (t) => {
  const slow = Array<Reply>(64).fill(waves(t, 16_000, written(1)));
  const { endpoint, seen } = await node(t, ...slow, hangUp, written(1));
  await Promise.all(burst(new Client(endpoint, options), 65));
  // The age has the attempt's 20 seconds, but not the 32 in the queue.
  const age = Number(header(seen, "idempotency-key-age").at(-1));
  assert.ok(age > 0 && age < 52_000, `the age is ${age}`);
});

test("queued calls fail together if no node serves", async (t) => {
  const { endpoint, seen } = await node(t, waves(t, 31_000, refuse("no_leader")));
  const puts = burst(new Client(endpoint, options), 64);
  await Promise.allSettled(puts);
  for (const put of puts.slice(32))
    await assert.rejects(put, { code: "unreachable", applied: "no" });
  assert.equal(seen.length, 32);
});
