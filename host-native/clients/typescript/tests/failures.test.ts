import assert from "node:assert/strict";
import { test } from "node:test";

import { Client } from "../src/node.ts";
import {
  type Reply,
  failure,
  hangUp,
  json,
  ndjson,
  node,
  refuse,
  skipTime,
  written,
} from "./mock.ts";

const connect = (nodes: { endpoint: string }[]) =>
  new Client(
    nodes.map(({ endpoint }) => endpoint),
    { attemptTimeoutMs: 20_000 },
  );
const unauthenticated = refuse("unauthenticated");
const CALLS = {
  put: { run: (db: Client) => db.put("k", "v"), success: written(1) },
  watch: {
    run: async (db: Client) => (await db.watch("")).close(),
    success: json(ndjson([{ event: "cursor", cursor: "0" }])),
  },
};

for (const [name, { run, success }] of Object.entries(CALLS)) {
  test(`after a 401, ${name} finds another node that responds, and prefers it`, async (t) => {
    const nodes = [await node(t, unauthenticated), await node(t, hangUp), await node(t, success)];
    const db = connect(nodes);
    await run(db);
    await run(db);
    assert.deepEqual(
      nodes.map(({ seen }) => seen.length),
      [1, 1, 2],
    );
  });

  test(`${name} reports a 401 that is confirmed, or that no node can confirm`, async (t) => {
    const cases: [Reply[], number[]][] = [
      [[unauthenticated], [1]],
      [
        [unauthenticated, unauthenticated, success],
        [1, 1, 0],
      ],
      [
        [unauthenticated, hangUp, hangUp],
        [1, 1, 1],
      ],
    ];
    for (const [replies, requests] of cases) {
      const nodes = await Promise.all(replies.map((reply) => node(t, reply)));
      await assert.rejects(run(connect(nodes)), { code: "unauthenticated" });
      assert.deepEqual(
        nodes.map(({ seen }) => seen.length),
        requests,
      );
    }
  });

  test(`${name} reports its most informative failure`, async (t) => {
    const skip = skipTime(t);
    const last = await node(t, (response) => {
      skip(31_000);
      response.destroy();
    });
    const noLeader = await node(t, refuse("no_leader"));
    const timeout = await node(t, refuse("timed_out"));
    const locked = await node(t, json({ ...failure("timed_out"), message: "late: locked" }, 504));
    const notTls = { endpoint: `https://${noLeader.endpoint}` };
    const applied = name === "put" ? "unknown" : "no";
    await assert.rejects(run(connect([timeout, noLeader, notTls, last])), {
      code: "no_leader",
      applied,
    });
    await assert.rejects(run(connect([locked, noLeader, last])), { reason: /locked/, applied });
    await assert.rejects(run(connect([notTls, last])), { reason: /^https:/, applied });
  });
}
