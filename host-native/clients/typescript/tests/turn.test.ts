import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";

import { Client } from "../src/node.ts";
import {
  type Reply,
  type Seen,
  freeze,
  header,
  json,
  node,
  refuse,
  stopTime,
  until,
  written,
} from "./mock.ts";

const [JOIN, LEAVE, PUT, GET, DELETE] = [
  "POST /turn/",
  "DELETE /turn/",
  "PUT /kv/",
  "GET /kv/",
  "DELETE /kv/",
];
const [granted, queued] = [json({ granted: true }), json({ granted: false })];
const ttlMs = 600_000;
const route = ({ method, url }: Seen) => `${method} ${url.replace(/\?.*/, "")}`;

/** A node with a free lock. Each route gives its replies in turn, and then repeats the last. */
async function lockNode(t: TestContext, script: Record<string, Reply[]> = {}) {
  const routes: Record<string, Reply[]> = {
    [JOIN]: [granted],
    [LEAVE]: [queued],
    [PUT]: [written(1)],
    [DELETE]: [json({ existed: true })],
    ...script,
  };
  const { endpoint, seen } = await node(t, (response, request) => {
    const replies = routes[route(request)] ?? [freeze];
    (replies.length > 1 ? replies.shift() : replies[0])?.(response, request);
  });
  // No deadline passes by itself, however slow the machine is.
  const skip = stopTime(t);
  const db = new Client(endpoint, { attemptTimeoutMs: 20_000 });
  // A slow machine may repeat a request.
  const steps = () =>
    seen
      .map(route)
      .filter((step) => step !== "GET /watch")
      .filter((step, index, all) => step !== all[index - 1]);
  const requests = (step: string) => seen.filter((request) => route(request) === step);
  return { db, steps, requests, skip };
}

test("a waiter puts once it has the turn, and leaves after its release", async (t) => {
  const { db, steps, requests } = await lockNode(t, { [JOIN]: [queued, queued, granted] });
  const lock = await db.lock("k", { ttlMs });
  assert.deepEqual([steps(), requests(JOIN).length], [[JOIN, PUT], 3]);
  await lock.release();
  assert.deepEqual(steps(), [JOIN, PUT, DELETE, LEAVE]);
  const waiter = requests(LEAVE)[0]?.query.get("waiter") ?? "";
  assert.match(waiter, /^[0-9a-f]{16}$/);
  assert.equal(
    String(requests(JOIN)[0]?.query),
    `key=k&waiter=${waiter}&ttl=600000ms&wait_ms=1000&timeout_ms=17000`,
  );
});

test("a try-lock does not use the queue", async (t) => {
  const { db, steps } = await lockNode(t);
  await (await db.lock("k", { ttlMs, waitMs: 0 }))?.release();
  assert.deepEqual(steps(), [PUT, DELETE]);
});

test("the first waiter renews its turn before each read", async (t) => {
  const { db, steps } = await lockNode(t, {
    [PUT]: [refuse("precondition_failed"), written(2)],
    [GET]: [json("other", 200, { etag: '"1-1"', "norikv-ttl-ms": "1" }), refuse("not_found")],
  });
  await db.lock("k", { ttlMs });
  assert.deepEqual(steps(), [JOIN, PUT, JOIN, GET, JOIN, GET, JOIN, PUT]);
});

test("a wait that ends without a turn tries the put once, and leaves", async (t) => {
  const late: Reply = (...exchange) => {
    skip(11_000);
    queued(...exchange);
  };
  const { db, steps, skip } = await lockNode(t, {
    [JOIN]: [late],
    [PUT]: [refuse("precondition_failed")],
  });
  assert.equal(await db.lock("k", { ttlMs, waitMs: 10_000 }), undefined);
  assert.deepEqual(steps(), [JOIN, PUT, LEAVE]);
});

test("the release of a lost lock leaves the queue", async (t) => {
  const { db, steps } = await lockNode(t, { [DELETE]: [refuse("precondition_failed")] });
  await assert.rejects((await db.lock("k", { ttlMs })).release(), { code: "lock_lost" });
  assert.equal(steps().at(-1), LEAVE);
});

test("a proxy's page turns the queue off", async (t) => {
  const { db, steps } = await lockNode(t, { [JOIN]: [json("<html>")] });
  await (await db.lock("k", { ttlMs })).release();
  assert.deepEqual(steps(), [JOIN, PUT, DELETE]);
});

test("an abort during the put frees the lock that it took", async (t) => {
  const controller = new AbortController();
  const { db, steps, requests } = await lockNode(t, {
    [PUT]: [() => controller.abort(), written(7)],
  });
  await assert.rejects(db.lock("k", { ttlMs, signal: controller.signal }), { name: "AbortError" });
  assert.deepEqual(steps(), [JOIN, PUT, DELETE, LEAVE]);
  assert.equal(new Set(header(requests(PUT), "idempotency-key")).size, 1);
  assert.equal(requests(DELETE)[0]?.headers["if-match"], '"1-7"');
});

test("many waiters hold a bounded number of requests, and starve no other lock", async (t) => {
  const { db, requests } = await lockNode(t, {
    [JOIN]: [
      (response, request) => {
        if (request.query.get("key") === "free") granted(response, request);
        else if (request.query.get("wait_ms") === "0") queued(response, request);
      },
    ],
  });
  const controller = new AbortController();
  const options = { ttlMs, signal: controller.signal };
  const waiters = Promise.allSettled(
    Array.from({ length: 300 }, (_, index) => db.lock(`k${index % 3}`, options)),
  );
  t.after(() => controller.abort());
  const waitersOf = (joins: Seen[]) => new Set(joins.map(({ query }) => query.get("waiter"))).size;
  const joined = () => waitersOf(requests(JOIN));
  await until(() => joined() >= 3 * 32);
  await (await db.lock("free", { ttlMs })).release();
  assert.equal(joined(), 3 * 32 + 1);
  assert.equal(waitersOf(requests(JOIN).filter(({ query }) => query.get("wait_ms") !== "0")), 64);
  controller.abort();
  await waiters;
});

test("a waiter without a held request polls often at first", async (t) => {
  const gapsMs = [0, 80, 720, 7_200];
  const { db, requests, skip } = await lockNode(t, {
    [JOIN]: [
      (response, request) => {
        if (request.query.get("key") !== "hot") return;
        const gapMs = gapsMs.shift();
        skip(gapMs ?? 0);
        (gapMs === undefined ? granted : queued)(response, request);
      },
    ],
  });
  const controller = new AbortController();
  t.after(() => controller.abort());
  const options = { ttlMs, signal: controller.signal };
  const idle = Promise.allSettled(Array.from({ length: 64 }, (_, n) => db.lock(`k${n}`, options)));
  await until(() => requests(JOIN).length >= 64);
  const timers = t.mock.method(globalThis, "setTimeout");
  await db.lock("hot", { ttlMs });
  const delaysMs = timers.mock.calls.map((call) => call.arguments[1] ?? 0);
  // Longer timers are the timeouts of requests.
  assert.deepEqual(
    delaysMs.filter((ms) => ms <= 1_000),
    [10, 20, 110, 500],
  );
  controller.abort();
  await idle;
});
