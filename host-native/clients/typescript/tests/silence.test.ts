import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";

import { Client } from "../src/node.ts";
import { freeze, node, written } from "./mock.ts";

test("a caller who aborts before the attempt times out still leaves a frozen node", async (t) => {
  const controller = new AbortController();
  const frozen = await node(t, () => controller.abort());
  const db = new Client([frozen.endpoint, (await node(t, written(1))).endpoint]);
  await assert.rejects(db.put("k", "v", { signal: controller.signal }), { name: "AbortError" });
  await db.put("k", "v");
  assert.equal(frozen.seen.length, 1);
});

test("silence discards the older idle connections", async (t) => {
  const sockets: unknown[] = [];
  const { endpoint } = await node(t, (response, request) => {
    (sockets.push(response.socket) === 5 ? freeze : written(1))(response, request);
  });
  const db = new Client(endpoint);
  await Promise.all(["a", "b", "c", "d"].map((key) => db.put(key, "v")));
  await db.put("k", "v");
  assert.ok(!sockets.slice(0, 4).includes(sockets.at(-1)));
});

test("a write whose handshake times out was not applied", async (t) => {
  const server = createServer((socket) => socket.on("error", () => undefined).resume());
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  const db = new Client(`https://127.0.0.1:${port}`, { timeoutMs: 200 });
  await assert.rejects(db.put("k", "v"), { code: "unreachable", applied: "no" });
});
