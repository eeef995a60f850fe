/** The calls of the client. */

import { type Bytes, type Data, type Version, flag, list, only } from "./arguments.ts";
import { type BatchOptions, type Write, type WriteResult, batch } from "./batch.ts";
import { call } from "./call.ts";
import type { Cluster } from "./cluster.ts";
import { unless } from "./error.ts";
import * as keys from "./keys.ts";
import { type Lock, type LockOptions, lock } from "./lock.ts";
import type { CallOptions, ReadOptions, WriteOptions } from "./options.ts";
import { READ_OPTIONS, WRITE_OPTIONS, checkOptions } from "./options.ts";
import * as ranges from "./ranges.ts";
import { type Tx, run } from "./run.ts";
import { type Txn, type TxnOptions, type TxnResult, txn } from "./txn.ts";
import { type Watch, type WatchOptions, watch } from "./watch.ts";
import type { Entry, Expiry } from "./wire.ts";

/**
 * What a client does in every runtime. Each call is retried at other nodes until its time is up, and
 * each write is applied at most once. A call fails with a `NoriKVError`.
 */
export class BaseClient {
  readonly #cluster: Cluster;

  protected constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** The URLs of the nodes that the client uses. */
  get endpoints(): string[] {
    return [...this.#cluster.origins];
  }

  /** The value of `key`, or `undefined` if it is absent. `text` makes a string of it. */
  async get(key: Data, options: ReadOptions = {}): Promise<Bytes | undefined> {
    checkOptions("get", options, READ_OPTIONS);
    return (await unless("not_found", call(this.#cluster, keys.get(key, options))))?.value;
  }

  /** Like `get`, with the version and the expiry. */
  async getEntry(key: Data, options: ReadOptions = {}): Promise<Entry | undefined> {
    checkOptions("getEntry", options, READ_OPTIONS);
    return (await call(this.#cluster, keys.getMany([key], false, options)))[0];
  }

  /** The values of up to 1,024 keys, by default at one moment. Below cluster version 7, that needs `atomic`. */
  async getMany(
    names: readonly Data[],
    options: ReadOptions & { atomic?: boolean | undefined } = {},
  ): Promise<(Bytes | undefined)[]> {
    only("getMany", options, ["atomic", ...READ_OPTIONS]);
    const atomic = flag("atomic", options.atomic);
    if (list("keys", names).length === 0) return [];
    const entries = await call(this.#cluster, keys.getMany(names, atomic, options));
    return entries.map((entry) => entry?.value);
  }

  /** Stores `value`. Without an expiry, it removes the key's earlier one. */
  async put(key: Data, value: Data, options: keys.PutOptions = {}): Promise<Version> {
    return call(this.#cluster, keys.put(key, value, options));
  }

  /** Returns whether the key existed. */
  async delete(key: Data, options: keys.DeleteOptions = {}): Promise<boolean> {
    return call(this.#cluster, keys.remove(key, options));
  }

  /**
   * Stores `value` if the key's value is `expected`; `undefined` expects an absent key. Like `put`,
   * it removes the key's expiry unless `options` has one.
   */
  async compareAndSet(
    key: Data,
    expected: Data | undefined,
    value: Data,
    options: Expiry & WriteOptions = {},
  ): Promise<boolean> {
    only("compareAndSet", options, ["ttlMs", "expiresAtMs", ...WRITE_OPTIONS]);
    const { ttlMs, expiresAtMs, ...rest } = options;
    const test = expected === undefined ? { key, exists: false } : { key, value: expected };
    const put = { op: "put", key, value, ttlMs, expiresAtMs } as const;
    return (await this.txn({ compare: [test], then: [put] }, rest)).succeeded;
  }

  /** Adds to a decimal number of 64 bits, and returns the sum. An absent key counts as 0. */
  async incr(key: Data, by: number | bigint = 1, options: WriteOptions = {}): Promise<bigint> {
    return call(this.#cluster, keys.incr(key, by, options));
  }

  /** Sets the expiry, and returns whether the key exists. */
  async expire(key: Data, options: Expiry & keys.DeleteOptions): Promise<boolean> {
    return (
      (await unless("not_found", call(this.#cluster, keys.expire(key, options)))) !== undefined
    );
  }

  /** Removes the expiry, and returns whether the key exists. */
  async persist(key: Data, options: keys.DeleteOptions = {}): Promise<boolean> {
    return (
      (await unless("not_found", call(this.#cluster, keys.persist(key, options)))) !== undefined
    );
  }

  /**
   * Sends up to 4,096 writes in one request, not atomically. If any fails, it rejects with a
   * `BatchError`, which has every result.
   */
  batch(writes: readonly Write[], options: BatchOptions = {}): Promise<WriteResult[]> {
    return batch(this.#cluster, writes, options);
  }

  /** The entries of a range in byte order. It fetches a page at a time, by default of one snapshot. */
  scan(options: ranges.ScanOptions = {}): ranges.Scan {
    return ranges.scan(this.#cluster, options);
  }

  count(options: ranges.Range & ReadOptions = {}): Promise<number> {
    return ranges.count(this.#cluster, options);
  }

  /**
   * Deletes the keys that the range has now, in steps, and returns their number. The number is too
   * low if a group has forgotten a request whose answer was lost.
   */
  deleteRange(options: ranges.DeleteRangeOptions): Promise<number> {
    return ranges.deleteRange(this.#cluster, options);
  }

  /** Compares and writes any keys atomically. */
  async txn(transaction: Txn, options: TxnOptions = {}): Promise<TxnResult> {
    return call(this.#cluster, txn(transaction, options));
  }

  /**
   * Runs `body` as one transaction. If a key that it read changes, it runs again, so it should have
   * no other effects. If it throws, nothing is written.
   */
  run<T>(body: (tx: Tx) => T | Promise<T>, options: CallOptions = {}): Promise<T> {
    return run(this.#cluster, body, options);
  }

  /** Watches the keys that begin with `prefix`. It resolves once no later change can be missed. */
  watch(prefix: Data, options: WatchOptions = {}): Promise<Watch> {
    return watch(this.#cluster, prefix, options);
  }

  /** Takes the lock `key`. It returns `undefined` if the lock is still taken after `waitMs`. */
  lock(key: Data, options?: LockOptions & { waitMs?: undefined }): Promise<Lock>;
  lock(key: Data, options: LockOptions): Promise<Lock | undefined>;
  lock(key: Data, options: LockOptions = {}): Promise<Lock | undefined> {
    return lock(this.#cluster, key, options);
  }
}
