/**
 * Transactions that read, decide and write.
 *
 * **Invariant: a result leaves `run` only if all of its reads held at one moment.** The reads take
 * no locks, so the function can see a state that never was. Its errors depend on that state too.
 */

import { type Bytes, type Data, bytes, only } from "./arguments.ts";
import { call } from "./call.ts";
import type { Cluster } from "./cluster.ts";
import { NoriKVError, invalid } from "./error.ts";
import { getMany } from "./keys.ts";
import { type CallOptions, checkOptions, signalOf } from "./options.ts";
import { backoffMs, sleep, stopwatch } from "./time.ts";
import { type Comparison, txn } from "./txn.ts";
import { type Entry, type Expiry, base64 } from "./wire.ts";

/** One attempt of `run`. It records reads, and buffers writes until the commit. */
export interface Tx {
  /** The value after this attempt's own writes. Only the first get of a key asks the cluster. */
  get(key: Data): Promise<Bytes | undefined>;
  put(key: Data, value: Data, expiry?: Expiry): void;
  delete(key: Data): void;
}

export async function run<T>(
  cluster: Cluster,
  body: (tx: Tx) => T | Promise<T>,
  options: CallOptions,
): Promise<T> {
  checkOptions("run", options, ["signal"]);
  const signal = signalOf(options);
  if (typeof body !== "function") throw invalid("run takes a function");
  const elapsedMs = stopwatch();
  for (let attempts = 1; ; attempts++) {
    signal?.throwIfAborted();
    const tx = new Attempt(cluster, { signal });
    const result = (async () => body(tx))();
    const [{ status }] = await Promise.allSettled([result]);
    if (await tx.commit(status === "fulfilled")) return result;
    if (elapsedMs() >= cluster.timeoutMs) {
      const reason = `other clients changed the transaction's keys in each of ${attempts} attempts`;
      throw new NoriKVError(
        "timed_out",
        reason,
        "no",
        "try again, or use txn, which waits its turn",
      );
    }
    await sleep(backoffMs(attempts - 1), signal);
  }
}

class Attempt implements Tx {
  readonly #reads = new Map<string, Promise<Entry | undefined>>();
  readonly #compare: Comparison[] = [];
  readonly #writes = new Map<
    string,
    { op: "delete"; key: Bytes } | ({ op: "put"; key: Bytes; value: Bytes } & Expiry)
  >();
  #hasEnded = false;

  constructor(
    private readonly cluster: Cluster,
    private readonly options: CallOptions,
  ) {}

  async get(data: Data): Promise<Bytes | undefined> {
    const [key, name] = this.#key(data);
    const written = this.#writes.get(name);
    if (written) return written.op === "put" ? written.value.slice() : undefined;
    const read = this.#reads.get(name) ?? this.#read(key);
    this.#reads.set(name, read);
    return (await read)?.value.slice();
  }

  put(data: Data, value: Data, expiry: Expiry = {}): void {
    only("put", expiry, ["ttlMs", "expiresAtMs"]);
    const [key, name] = this.#key(data);
    this.#writes.set(name, { op: "put", key, value: bytes("value", value), ...expiry });
  }

  delete(data: Data): void {
    const [key, name] = this.#key(data);
    this.#writes.set(name, { op: "delete", key });
  }

  /** Returns whether every read still holds. If so, and if `stores`, it stores the writes. */
  async commit(stores: boolean): Promise<boolean> {
    this.#hasEnded = true;
    const [compare, then] = [this.#compare, stores ? [...this.#writes.values()] : []];
    // One linearizable get is atomic by itself.
    if (then.length === 0 && compare.length <= 1) return true;
    return (await call(this.cluster, txn({ compare, then }, this.options))).succeeded;
  }

  async #read(key: Bytes): Promise<Entry | undefined> {
    const [entry] = await call(this.cluster, getMany([key], false, this.options));
    this.#compare.push(entry ? { key, version: entry.version } : { key, exists: false });
    return entry;
  }

  /** The key, and a string that stands for it in a map. */
  #key(data: Data): [Bytes, string] {
    if (this.#hasEnded) throw invalid("the transaction has ended", "await its work within run");
    const key = bytes("key", data);
    return [key, base64(key)];
  }
}
