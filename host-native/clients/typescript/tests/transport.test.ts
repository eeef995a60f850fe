import assert from "node:assert/strict";
import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";

import { Client as BrowserClient } from "../src/core.ts";
import { Client } from "../src/node.ts";
import {
  type Reply,
  freeze,
  hangUp,
  header,
  json,
  ndjson,
  node,
  refuse,
  skipTime,
  version,
  written,
} from "./mock.ts";

const LARGE = new Uint8Array(400_000);

test("clients share a connection, and do not use the global fetch, which frameworks patch", async (t) => {
  const fetched = t.mock.method(globalThis, "fetch");
  const sockets = new Set();
  const { endpoint, seen } = await node(t, (response, request) => {
    sockets.add(response.socket);
    written(1)(response, request);
  });
  for (const token of ["a", "b"])
    await new Client(endpoint, { token, attemptTimeoutMs: 20_000 }).put("k", "v");
  assert.deepEqual(header(seen, "authorization"), ["Bearer a", "Bearer b"]);
  assert.deepEqual([sockets.size, fetched.mock.callCount()], [1, 0]);
});

test("the transport neither repeats a request nor follows a redirect", async (t) => {
  const target = await node(t, written(1));
  const redirect = json("", 307, { location: `http://${target.endpoint}/` });
  const { endpoint } = await node(t, redirect, hangUp, refuse("forbidden"));
  const db = new Client(endpoint, { attemptTimeoutMs: 20_000 });
  await assert.rejects(db.put("k", "v"), { code: "bad_response" });
  await assert.rejects(db.put("k", "v"), { code: "forbidden", applied: "unknown" });
  target.stop();
  await assert.rejects(new Client([target.endpoint, endpoint]).put("k", "v"), { applied: "no" });
});

for (const [name, Entry] of Object.entries({ "the pool": Client, fetch: BrowserClient })) {
  test(`an unread watch over ${name} pauses, and survives a disconnect meanwhile`, async (t) => {
    const event = { event: "put", key: "k", value: "v".repeat(500_000), version: version(1) };
    const responses: ServerResponse[] = [];
    const { endpoint } = await node(t, (response, { query }) => {
      responses.push(response);
      for (let index = Number(query.get("cursor")) + 1; index <= 40; index++) {
        response.write(ndjson([event, { event: "cursor", cursor: String(index) }]));
      }
    });
    const watch = await new Entry(endpoint, { attemptTimeoutMs: 20_000 }).watch("", {
      cursor: "0",
    });
    t.after(() => watch.close());
    assert.ok(responses[0]);
    assert.equal(
      await Promise.race([once(responses[0], "drain"), setTimeout(500, "paused")]),
      "paused",
    );
    responses[0].socket?.resetAndDestroy();
    let size = 0;
    for await (const { value } of watch) {
      size += value?.length ?? 0;
      if (watch.cursor === "40") break;
    }
    assert.equal(size, 40 * 500_000);
  });
}

/** Responds to a put after six probes, which is longer than the attempt timeout. */
function slowLine(): Reply {
  let put: Parameters<Reply> | undefined;
  let probes = 0;
  return (response, request) => {
    if (request.method === "PUT") [put, probes] = [[response, request], 0];
    else {
      response.end();
      if (put && ++probes === 6) written(1)(...put);
    }
  };
}

test("a slow upload to a live node is sent once", async (t) => {
  const { endpoint, seen } = await node(t, slowLine());
  await new Client(endpoint).put("k", LARGE);
  assert.equal(seen.filter(({ method }) => method === "PUT").length, 1);
});

test("a repeated upload is extended only after it proved slow, and its age says so", async (t) => {
  const { endpoint, seen } = await node(t, (response, request) => {
    if (request.method !== "PUT") response.end();
    else (replies.shift() ?? written(1))(response, request);
  });
  const replies = [hangUp, freeze];
  await new Client(endpoint).put("k", LARGE);
  const ages = header(seen, "idempotency-key-age").filter(Boolean);
  assert.deepEqual(
    ages.map((age) => Number(age) > 30_000),
    [false, false, true],
  );
});

test("an upload leaves a frozen node, and a dead connection to a live node", async (t) => {
  const skip = skipTime(t);
  const deadConnection: Reply = (response, { method }) => {
    if (method === "PUT") skip(60_000);
    else response.end();
  };
  for (const reply of [freeze, deadConnection]) {
    const endpoints = [(await node(t, reply)).endpoint, (await node(t, written(1))).endpoint];
    const db = new Client(endpoints, { timeoutMs: 600_000, attemptTimeoutMs: 300 });
    assert.equal(await db.put("k", LARGE, { signal: AbortSignal.timeout(30_000) }), "1-1");
  }
});
