/** The calls of the client. */

import { type Bytes, type Data, type Version, flag, list, only } from "./arguments.ts";
import { type Write, type WriteResult, batch } from "./batch.ts";
import { call } from "./call.ts";
import type { Cluster } from "./cluster.ts";
import { unless } from "./error.ts";
import * as keys from "./keys.ts";
import { type Lock, type LockOptions, lock } from "./lock.ts";
import * as ranges from "./ranges.ts";
import { type Tx, run } from "./run.ts";
import { type Txn, type TxnResult, txn } from "./txn.ts";
import { type Watch, type WatchOptions, watch } from "./watch.ts";
import type { Entry, Expiry } from "./wire.ts";

/**
 * What a client does in every runtime. Each call is retried at other nodes until its time is up, and
 * each write is applied at most once. Reads are linearizable. A call fails with a `NoriKVError`.
 */
export class BaseClient {
  readonly #cluster: Cluster;

  protected constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** The value of `key`, or `undefined` if it is absent. `text` makes a string of it. */
  async get(key: Data): Promise<Bytes | undefined> {
    return (await unless("not_found", call(this.#cluster, keys.get(key))))?.value;
  }

  /** Like `get`, with the version and the expiry. */
  async getEntry(key: Data): Promise<Entry | undefined> {
    return (await call(this.#cluster, keys.getMany([key], false)))[0];
  }

  /** The values of up to 1,024 keys. `atomic` reads them at one moment. */
  async getMany(
    names: readonly Data[],
    options: { atomic?: boolean | undefined } = {},
  ): Promise<(Bytes | undefined)[]> {
    only("getMany", options, ["atomic"]);
    const atomic = flag("atomic", options.atomic);
    if (list("keys", names).length === 0) return [];
    return (await call(this.#cluster, keys.getMany(names, atomic))).map((entry) => entry?.value);
  }

  /** Stores `value`. Without an expiry, it removes the key's earlier one. */
  async put(key: Data, value: Data, options: keys.PutOptions = {}): Promise<Version> {
    return call(this.#cluster, keys.put(key, value, options));
  }

  /** Returns whether the key existed. */
  async delete(key: Data, options: keys.DeleteOptions = {}): Promise<boolean> {
    return call(this.#cluster, keys.remove(key, options));
  }

  /** Stores `value` if the key's value is `expected`; `undefined` expects an absent key. */
  async compareAndSet(key: Data, expected: Data | undefined, value: Data): Promise<boolean> {
    const test = expected === undefined ? { key, exists: false } : { key, value: expected };
    return (await this.txn({ compare: [test], then: [{ op: "put", key, value }] })).succeeded;
  }

  /** Adds to a decimal number of 64 bits, and returns the sum. An absent key counts as 0. */
  async incr(key: Data, by: number | bigint = 1): Promise<bigint> {
    return call(this.#cluster, keys.incr(key, by));
  }

  /** Sets the expiry, and returns whether the key exists. */
  async expire(key: Data, expiry: Expiry): Promise<boolean> {
    return (await unless("not_found", call(this.#cluster, keys.expire(key, expiry)))) !== undefined;
  }

  /** Removes the expiry, and returns whether the key exists. */
  async persist(key: Data): Promise<boolean> {
    return (await unless("not_found", call(this.#cluster, keys.persist(key)))) !== undefined;
  }

  /** Sends up to 4,096 writes in one request. It is not atomic: check the result of each. */
  batch(writes: readonly Write[]): Promise<WriteResult[]> {
    return batch(this.#cluster, writes);
  }

  /** The entries of a range in byte order. It fetches a page at a time. */
  scan(options: ranges.ScanOptions = {}): ranges.Scan {
    return ranges.scan(this.#cluster, options);
  }

  count(range: ranges.Range = {}): Promise<number> {
    return ranges.count(this.#cluster, range);
  }

  /**
   * Deletes the keys that the range has now, in steps, and returns their number. The number is too
   * low if a group has forgotten a request whose answer was lost.
   */
  deleteRange(options: ranges.DeleteRangeOptions): Promise<number> {
    return ranges.deleteRange(this.#cluster, options);
  }

  /** Compares and writes any keys atomically. */
  async txn(transaction: Txn): Promise<TxnResult> {
    return call(this.#cluster, txn(transaction));
  }

  /**
   * Runs `body` as one transaction. If a key that it read changes, it runs again, so it should have
   * no other effects. If it throws, nothing is written.
   */
  run<T>(body: (tx: Tx) => T | Promise<T>): Promise<T> {
    return run(this.#cluster, body);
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
