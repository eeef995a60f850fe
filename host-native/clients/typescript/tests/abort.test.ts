import assert from "node:assert/strict";
import { getEventListeners, once } from "node:events";
import { type AddressInfo, type Socket, createServer } from "node:net";
import { test } from "node:test";

import { Client } from "../src/node.ts";
import { type Reply, freeze, json, ndjson, node, refuse, until, written } from "./mock.ts";

const LIMITS = { timeoutMs: 600_000, attemptTimeoutMs: 60_000 };
const REASON = new Error("cancelled");
const CALLS: Record<string, (db: Client, options: { signal: AbortSignal }) => Promise<unknown>> = {
  get: (db, options) => db.get("k", options),
  getEntry: (db, options) => db.getEntry("k", options),
  getMany: (db, options) => db.getMany(["k"], options),
  put: (db, options) => db.put("k", new Uint8Array(100_000), options),
  delete: (db, options) => db.delete("k", options),
  compareAndSet: (db, options) => db.compareAndSet("k", "a", "b", options),
  incr: (db, options) => db.incr("k", 1, options),
  expire: (db, options) => db.expire("k", { ttlMs: 1, ...options }),
  persist: (db, options) => db.persist("k", options),
  batch: (db, options) => db.batch([{ op: "delete", key: "k" }], options),
  scan: (db, options) => db.scan(options)[Symbol.asyncIterator]().next(),
  count: (db, options) => db.count(options),
  deleteRange: (db, options) => db.deleteRange({ prefix: "k", ...options }),
  txn: (db, options) => db.txn({}, options),
  run: (db, options) => db.run((tx) => tx.get("k"), options),
  watch: (db, options) => db.watch("k", options),
  lock: (db, options) => db.lock("k", options),
};

const STAGES: Record<string, Reply> = {
  "the wait for a response": freeze,
  "a response's body": (response) => response.write("{"),
  retries: refuse("no_leader"),
  "an overload": refuse("overloaded"),
};

const timers = () => process.getActiveResourcesInfo().filter((kind) => kind === "Timeout").length;

for (const [stage, reply] of Object.entries(STAGES)) {
  test(`an abort during ${stage} leaves no request, timer or listener`, async (t) => {
    for (const [name, call] of Object.entries(CALLS)) {
      let open = 0;
      const { endpoint, seen } = await node(t, (response, request) => {
        if (response.closed) return;
        open++;
        response.on("close", () => open--);
        reply(response, request);
      });
      const controller = new AbortController();
      const { signal } = controller;
      const result = call(new Client(endpoint, LIMITS), { signal });
      await until(() => seen.length > 0);
      controller.abort(REASON);
      await assert.rejects(result, REASON, name);
      await until(() => open === 0 && timers() === 0);
      assert.deepEqual(getEventListeners(signal, "abort"), [], name);
    }
  });
}

test("a call with an aborted signal sends nothing", async (t) => {
  const { endpoint, seen } = await node(t, refuse("forbidden"));
  for (const call of Object.values(CALLS)) {
    await assert.rejects(call(new Client(endpoint), { signal: AbortSignal.abort(REASON) }), REASON);
  }
  assert.equal(seen.length, 0);
});

test("an abort closes a connection during its TLS handshake", async (t) => {
  const server = createServer().listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const db = new Client(`https://127.0.0.1:${(server.address() as AddressInfo).port}`, LIMITS);
  const controller = new AbortController();
  const get = db.get("k", { signal: controller.signal });
  const [socket] = (await once(server, "connection")) as [Socket];
  await once(socket, "data");
  controller.abort(REASON);
  await assert.rejects(get, REASON);
  await until(() => socket.closed);
});

test("aborted calls leave the queue at once, and lose none of its slots", async (t) => {
  const { endpoint, seen } = await node(t, freeze);
  const db = new Client(endpoint, LIMITS);
  const burst = ({ signal }: AbortController) =>
    Promise.all(Array.from({ length: 32 }, () => assert.rejects(db.get("k", { signal }), REASON)));
  for (const total of [32, 64]) {
    const [running, queued] = [new AbortController(), new AbortController()];
    const results = [burst(running), burst(queued)];
    await until(() => seen.length === total);
    assert.equal(getEventListeners(running.signal, "abort").length, 1);
    queued.abort(REASON);
    await results[1];
    running.abort(REASON);
    await results[0];
  }
});

test("finished calls unsubscribe, and an abort ends a waiting loop", async (t) => {
  const cursor = ndjson([{ event: "cursor", cursor: "0" }]);
  const { endpoint } = await node(t, written(1), json(cursor), (response) =>
    response.write(cursor),
  );
  const db = new Client(endpoint, LIMITS);
  const controller = new AbortController();
  const { signal } = controller;
  await db.put("k", "v", { signal });
  (await db.watch("", { signal })).close();
  assert.deepEqual(getEventListeners(signal, "abort"), []);
  const next = (await db.watch("", { signal }))[Symbol.asyncIterator]().next();
  controller.abort(REASON);
  await assert.rejects(next, REASON);
});
