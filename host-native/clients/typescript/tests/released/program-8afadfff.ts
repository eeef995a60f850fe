/**
 * Uses every export of the package as 8afadfff released it. Never change this program.
 *
 * `tsc` checks it, and `scenarios/run.py` runs it on an empty cluster.
 */
/* eslint-disable @typescript-eslint/no-unnecessary-type-annotations -- they pin the released types */

import assert from "node:assert/strict";
import { createRequire } from "node:module";

import {
  type Applied,
  type Bytes,
  Client,
  type ClientOptions,
  compareVersions,
  type Comparison,
  type Data,
  type DeleteOptions,
  type DeleteRangeOptions,
  type Endpoints,
  type Entry,
  type ErrorCode,
  type Expiry,
  type Lock,
  type LockOptions,
  NoriKVError,
  type PutOptions,
  type Range,
  type Scan,
  type ScanEntry,
  type ScanOptions,
  type Step,
  type StepResult,
  text,
  type Tx,
  type Txn,
  type TxnResult,
  type Version,
  type Watch,
  type WatchEvent,
  type WatchOptions,
  type Write,
  type WriteResult,
} from "norikv-client";
import * as core from "norikv-client/core";

export type {
  Applied,
  Bytes,
  Comparison,
  Data,
  DeleteOptions,
  DeleteRangeOptions,
  Endpoints,
  Entry,
  ErrorCode,
  Expiry,
  Lock,
  LockOptions,
  PutOptions,
  Range,
  Scan,
  ScanEntry,
  ScanOptions,
  Step,
  StepResult,
  Tx,
  Txn,
  TxnResult,
  Version,
  Watch,
  WatchEvent,
  WatchOptions,
  Write,
  WriteResult,
} from "norikv-client/core";

const HOUR_MS = 3_600_000;
const inAnHour = Date.now() + HOUR_MS;

/** Unlike `assert.deepEqual`, it does not narrow the type of `actual`. */
function expect<T>(actual: T, expected: NoInfer<T>): void {
  assert.deepEqual(actual, expected);
}

function connect(): Client {
  const { NORIKV_ENDPOINTS = "", NORIKV_TOKEN, NORIKV_CA } = process.env;
  const endpoints: Endpoints = Object.freeze(NORIKV_ENDPOINTS.split(","));
  const coreOptions: core.ClientOptions = {
    token: NORIKV_TOKEN,
    allowPlaintextToken: false,
    timeoutMs: 60_000,
    attemptTimeoutMs: 5000,
  };
  const options: ClientOptions = { ...coreOptions, ca: NORIKV_CA };
  const clients = [new Client(), new core.Client(NORIKV_ENDPOINTS, coreOptions)];
  for (const client of clients) expect(typeof client.get, "function");
  // Only a page has a default endpoint.
  assert.throws(() => new core.Client(), core.NoriKVError);
  expect([core.text, core.compareVersions], [text, compareVersions]);
  for (const entry of ["norikv-client", "norikv-client/core"]) {
    const required = createRequire(import.meta.url)(entry) as Record<string, unknown>;
    for (const name of ["Client", "NoriKVError", "compareVersions", "text"])
      expect(typeof required[name], "function");
  }
  return new Client(endpoints, options);
}

async function useKeys(db: Client): Promise<void> {
  const keys: readonly Data[] = ["a", Uint8Array.of(98)];
  const create: PutOptions = { ifAbsent: true, ttlMs: HOUR_MS };
  const first: Version = await db.put("a", Uint8Array.of(48), create);
  const second: string = await db.put("a", "1", { ifVersion: first, expiresAtMs: inAnHour });
  assert.ok(compareVersions(first, second) < 0);
  const value: Bytes | undefined = await db.get("a");
  expect<string | undefined>(text(value), "1");
  const entry: Entry | undefined = await db.getEntry("a");
  assert.ok(entry);
  expect<string[]>([text(entry.key), text(entry.value), entry.version], ["a", "1", second]);
  expect<number | undefined>(entry.expiresAtMs, inAnHour);
  const values: (Uint8Array<ArrayBuffer> | undefined)[] = await db.getMany(keys);
  expect(values, [value, undefined]);
  expect(await db.getMany(keys, { atomic: true }), values);
  const unchanged: DeleteOptions = { ifVersion: second };
  const expiry: Expiry = { ttlMs: HOUR_MS };
  const outcomes: boolean[] = [
    await db.delete("a", unchanged),
    await db.compareAndSet("a", undefined, "1"),
    await db.compareAndSet("a", "1", "2"),
    await db.expire("a", expiry),
    await db.expire("a", { expiresAtMs: inAnHour }),
    await db.persist("a"),
    await db.delete("a"),
  ];
  assert.ok(outcomes.every(Boolean));
  const sums: bigint[] = [await db.incr("a"), await db.incr("a", 2), await db.incr("a", -1n)];
  expect(sums, [1n, 3n, 2n]);
}

async function useTransactions(db: Client): Promise<void> {
  const version = await db.put("a", "1", { expiresAtMs: inAnHour });
  const compare: readonly Comparison[] = [
    { key: "a", exists: true },
    { key: "a", version },
    { key: "a", value: "1" },
    { key: "a", relation: "<", number: 2 },
    { key: "a", relation: "<=", number: 1 },
    { key: "a", relation: "==", number: 1 },
    { key: "a", relation: "!=", number: 0 },
    { key: "a", relation: ">=", number: 1 },
    { key: "a", relation: ">", number: 0n },
  ];
  const steps: readonly Step[] = [
    { op: "get", key: "a" },
    { op: "append", key: "{t}1", value: "10" },
    { op: "incr", key: "{t}1" },
    { op: "incr", key: "{t}1", by: 2 },
    { op: "incr", key: "{t}1", by: 3n },
    { op: "put", key: "{t}1", value: "v", ttlMs: HOUR_MS },
    { op: "put", key: "{t}1", value: "v", expiresAtMs: inAnHour },
    { op: "expire", key: "{t}1", ttlMs: HOUR_MS },
    { op: "expire", key: "{t}1", expiresAtMs: inAnHour },
    { op: "persist", key: "{t}1" },
    { op: "rename", key: "{t}1", to: "{t}2" },
    { op: "delete", key: "{t}2" },
  ];
  const transaction: Txn = { compare, then: steps, else: [] };
  const result: TxnResult = await db.txn(transaction);
  const [read, appended]: StepResult[] = result.results;
  expect<[boolean, boolean | undefined]>([result.succeeded, read?.exists], [true, true]);
  expect<(string | undefined)[]>([text(read?.value), read?.version], ["1", version]);
  expect<(number | undefined)[]>([read?.expiresAtMs, appended?.length], [inAnHour, 2]);

  const taken: Bytes | undefined = await db.run(async (tx: Tx) => {
    const value = await tx.get("a");
    tx.put("a", "2");
    tx.put("a", "3", { ttlMs: HOUR_MS });
    tx.delete("a");
    return value;
  });
  expect(text(taken), "1");
  expect(await db.run(() => 7), 7);
}

async function listKeys(scan: Scan): Promise<string[]> {
  const entries: ScanEntry[] = [];
  for await (const entry of scan) entries.push(entry);
  return entries.map(({ key, folder }) => text(key) + (folder === true ? "*" : ""));
}

async function useRanges(db: Client): Promise<void> {
  const writes: readonly Write[] = [
    { op: "put", key: "r0", value: "v" },
    { op: "put", key: "r1", value: "v", ttlMs: HOUR_MS },
    { op: "put", key: "r2/x", value: "v" },
    { op: "delete", key: "r3" },
  ];
  const results: WriteResult[] = await db.batch(writes);
  for (const { version, error } of results) {
    if (error) throw error satisfies NoriKVError;
    assert.match(version, /^\d+-\d+$/);
  }
  const range: Range = { prefix: "r", start: "r0", end: "r2" };
  expect<number[]>([await db.count(), await db.count(range)], [3, 2]);
  const options: ScanOptions = { ...range, reverse: true, limit: 2, pageSize: 1, keysOnly: true };
  expect(await listKeys(db.scan(options)), ["r1", "r0"]);
  expect(await listKeys(db.scan({ delimiter: "/" })), ["r0", "r1", "r2/*"]);
  const everything: DeleteRangeOptions = { confirm: true };
  expect<number[]>([await db.deleteRange(range), await db.deleteRange(everything)], [2, 1]);
}

async function useWatches(db: Client): Promise<void> {
  (await db.watch("w")).close();
  const scan = db.scan();
  expect(await listKeys(scan), []);
  const version = await db.put("w", "1");
  await db.delete("w");
  const options: WatchOptions = { cursor: scan.cursor satisfies string, expiries: true };
  const watch: Watch = await db.watch("", options);
  const types: ("put" | "delete")[] = [];
  for await (const event of watch satisfies AsyncIterable<WatchEvent>) {
    types.push(event.type);
    if (event.type === "put") {
      const entry: Entry = event;
      expect([text(entry.key), text(entry.value), entry.version], ["w", "1", version]);
    } else {
      expect([text(event.key), event.value, event.expired], ["w", undefined, false]);
      assert.ok(compareVersions(event.version, version) > 0);
      watch.close();
    }
  }
  expect(types, ["put", "delete"]);
  assert.ok(watch.cursor satisfies string);
}

async function useLocks(db: Client): Promise<void> {
  const lock: Lock = await db.lock("lock", { ttlMs: HOUR_MS, owner: "first" });
  const options: LockOptions = { waitMs: 0 };
  expect<Lock | undefined>(await db.lock("lock", options), undefined);
  const signal: AbortSignal = lock.signal;
  expect(signal.aborted, false);
  await lock.release();
  // It is left to expire, since a slow machine could lose it within the default TTL.
  const next: Lock = await db.lock("lock");
  assert.ok(compareVersions(next.token, lock.token) > 0);
}

function useErrors(): void {
  // A new member of either union would not compile here, and neither would a missing one.
  const mayBeApplied: Record<Applied, boolean> = { yes: true, no: false, unknown: true };
  const isFromServer: Record<ErrorCode, boolean> = {
    invalid: true,
    several_groups: true,
    unauthenticated: true,
    forbidden: true,
    not_found: true,
    not_a_number: true,
    overflow: true,
    compacted: true,
    idempotency_expired: true,
    precondition_failed: true,
    too_large: true,
    idempotency_mismatch: true,
    overloaded: true,
    corrupt: true,
    internal: true,
    no_leader: true,
    not_leader: true,
    timed_out: true,
    no_space: true,
    unreachable: false,
    bad_response: false,
    lock_lost: false,
  };
  const error = new NoriKVError("timed_out", "reason", "unknown", "next");
  assert.ok(error instanceof Error && error instanceof NoriKVError);
  assert.ok(isFromServer[error.code] && mayBeApplied[error.applied]);
  expect<string[]>([error.name, error.reason, error.next], ["NoriKVError", "reason", "next"]);
}

const db = connect();
await useKeys(db);
await useTransactions(db);
await useRanges(db);
await useWatches(db);
await useLocks(db);
useErrors();
