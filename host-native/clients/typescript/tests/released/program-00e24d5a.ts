/**
 * Uses everything that 00e24d5a added to the package. Never change this program.
 *
 * The program of 8afadfff uses the rest. `tsc` checks both, and `scenarios/run.py` runs each on an
 * empty cluster.
 */

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";

import {
  type CallOptions,
  Client,
  type Consistency,
  type DeleteOptions,
  type DeleteRangeOptions,
  type LockOptions,
  type PutOptions,
  type ReadOptions,
  type ScanOptions,
  type WatchOptions,
  type WriteOptions,
} from "norikv-client";

export type { CallOptions, Consistency, ReadOptions, WriteOptions } from "norikv-client/core";

const HOUR_MS = 3_600_000;
const { signal } = new AbortController();

async function useReads(db: Client): Promise<void> {
  // A new member of the union would not compile here, and neither would a missing one.
  const levels: { [Level in Consistency]: Level } = {
    linearizable: "linearizable",
    lease: "lease",
    follower: "follower",
    stale_ok: "stale_ok",
  };
  for (const consistency of [...Object.values(levels), undefined]) {
    const options: ReadOptions = { consistency, signal };
    assert.equal(await db.get("absent", options), undefined);
    assert.equal(await db.getEntry("absent", options), undefined);
    assert.deepEqual(await db.getMany(["absent"], { consistency, signal }), [undefined]);
    assert.equal(await db.count({ prefix: "absent", consistency, signal }), 0);
    const scan: ScanOptions = { prefix: "absent", consistency, signal };
    for await (const { key } of db.scan(scan)) assert.fail(String(key));
  }
}

async function useWrites(db: Client): Promise<void> {
  const unique = (): WriteOptions => ({ idempotencyKey: randomUUID(), signal });
  const put: PutOptions = { idempotencyKey: randomUUID(), signal };
  const unchanged: DeleteOptions = { ifVersion: await db.put("a", "0", put), ...unique() };
  assert.ok(await db.persist("a", unchanged));
  const [written] = await db.batch([{ op: "put", key: "a", value: "0" }], unique());
  assert.ok(written?.version);
  assert.ok(await db.expire("a", { ttlMs: HOUR_MS, ifVersion: written.version, ...unique() }));
  assert.ok(await db.compareAndSet("a", "0", "1", { ttlMs: HOUR_MS, ...unique() }));
  assert.ok(await db.compareAndSet("a", "1", "2", { expiresAtMs: Date.now() + HOUR_MS }));
  const once = unique();
  assert.deepEqual([await db.incr("a", 1, once), await db.incr("a", 1, once)], [3n, 3n]);
  assert.ok((await db.txn({ then: [{ op: "get", key: "a" }] }, unique())).succeeded);
  const dryRun: DeleteRangeOptions = { prefix: "a", dryRun: true, signal };
  assert.equal(await db.deleteRange(dryRun), 1);
  assert.ok(await db.delete("a", unique()));
}

async function useCancellation(db: Client): Promise<void> {
  const reason = new Error("cancelled");
  const call: CallOptions = { signal: AbortSignal.abort(reason) };
  const watch: WatchOptions = { signal: call.signal };
  const lock: LockOptions = { signal: call.signal };
  const isReason = (error: unknown) => error === reason;
  await assert.rejects(db.watch("w", watch), isReason);
  await assert.rejects(db.lock("lock", lock), isReason);
  await assert.rejects(
    db.run((tx) => tx.get("a"), call),
    isReason,
  );
}

const db = new Client();
const endpoints: string[] = db.endpoints;
assert.deepEqual(
  endpoints,
  process.env.NORIKV_ENDPOINTS?.split(",").map((address) => `https://${address}`),
);
await useReads(db);
await useWrites(db);
await useCancellation(db);
