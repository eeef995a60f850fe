/** `abstract-level` over the keyspace `default` of a store. */

import {
  type AbstractDatabaseOptions,
  AbstractIterator,
  AbstractLevel,
  AbstractSnapshot,
} from "abstract-level";
import {
  type Database,
  NoriError,
  open,
  type OpenOptions,
  type Range,
  type Snapshot,
  type WriteOptions,
} from "norikv";

import { compare } from "./api/range.ts";

type Entry = [Uint8Array, Uint8Array];

interface ReadOptions {
  snapshot?: LevelSnapshot | null;
}

interface RangeOptions extends ReadOptions {
  gt?: Uint8Array;
  gte?: Uint8Array;
  lt?: Uint8Array;
  lte?: Uint8Array;
  reverse: boolean;
  /** -1 for none. */
  limit: number;
}

type Operation =
  { type: "put"; key: Uint8Array; value: Uint8Array } | { type: "del"; key: Uint8Array };

export class NoriLevel<K = string, V = string> extends AbstractLevel<Uint8Array, K, V> {
  readonly location: string;
  readonly #options: OpenOptions;
  #opened: Database | undefined;

  /** `location`, `memory` and `sync` are those of `open`. */
  constructor(location: string, options: AbstractDatabaseOptions<K, V> & OpenOptions = {}) {
    const { memory = false, sync = false, ...rest } = options;
    const snapshots = { implicitSnapshots: true, explicitSnapshots: true };
    super({ encodings: { view: true }, permanence: !memory, has: true, ...snapshots }, rest);
    this.location = location;
    this.#options = { memory, sync };
  }

  get #db(): Database {
    if (!this.#opened) throw new NoriError("CLOSED", "the store is not open");
    return this.#opened;
  }

  protected async _open(options: { createIfMissing: boolean; errorIfExists: boolean }) {
    if (!options.createIfMissing || options.errorIfExists)
      throw new NoriError("UNSUPPORTED", "createIfMissing and errorIfExists cannot be changed");
    this.#opened ??= await open(this.location, this.#options).catch((error: unknown) => {
      if (!(error instanceof NoriError) || error.code !== "LOCKED") throw error;
      throw Object.assign(new Error(error.message, { cause: error }), { code: "LEVEL_LOCKED" });
    });
  }

  protected async _close() {
    // As in memory-level, data in memory is still there when the database is opened again.
    if (this.#options.memory) return;
    const db = this.#db;
    this.#opened = undefined;
    await db.close();
  }

  protected _get(key: Uint8Array, options: ReadOptions) {
    return this.#db.get(key, { bytes: true, snapshot: options.snapshot?.inner });
  }

  protected async _getMany(keys: Uint8Array[], options: ReadOptions) {
    const own = options.snapshot ? undefined : this.#db.snapshot();
    const snapshot = options.snapshot?.inner ?? own;
    const values = keys.map((key) => this.#db.get(key, { bytes: true, snapshot }));
    own?.close();
    return Promise.all(values);
  }

  protected async _has(key: Uint8Array, options: ReadOptions) {
    return (await this._get(key, options)) !== undefined;
  }

  protected async _hasMany(keys: Uint8Array[], options: ReadOptions) {
    return (await this._getMany(keys, options)).map((value) => value !== undefined);
  }

  protected _put(key: Uint8Array, value: Uint8Array, { sync }: WriteOptions) {
    return this.#db.put(key, value, { sync });
  }

  protected _del(key: Uint8Array, { sync }: WriteOptions) {
    return this.#db.delete(key, { sync });
  }

  protected _batch(operations: Operation[], { sync }: WriteOptions) {
    const own = operations.map((it) =>
      it.type === "put"
        ? { type: it.type, key: it.key, value: it.value }
        : { type: "delete" as const, key: it.key },
    );
    return this.#db.batch(own, { sync });
  }

  protected async _clear(options: RangeOptions) {
    if (options.limit < 0 && !options.snapshot) return this.#db.clear(rangeOf(options));
    const keys = this.#db.keys({ ...scanOf(options), snapshot: options.snapshot?.inner });
    for await (const page of keys.pages())
      await this.#db.batch(page.map((key) => ({ type: "delete", key })));
  }

  protected _iterator(options: RangeOptions): AbstractIterator<this, K, V> {
    return new LevelIterator(this, this.#db, options);
  }

  protected _snapshot(options: object): AbstractSnapshot {
    return new LevelSnapshot(this.#db.snapshot(), options);
  }
}

/** Its types leave out the constructor's argument. */
const BaseSnapshot: new (options: object) => AbstractSnapshot = AbstractSnapshot;

class LevelSnapshot extends BaseSnapshot {
  readonly inner: Snapshot;

  constructor(inner: Snapshot, options: object) {
    super(options);
    this.inner = inner;
  }

  protected _close() {
    this.inner.close();
    return Promise.resolve();
  }
}

class LevelIterator<Level, K, V> extends AbstractIterator<Level, K, V> {
  readonly #db: Database;
  readonly #options: RangeOptions;
  readonly #snapshot: Snapshot;
  #pages: AsyncGenerator<Entry[], void> | undefined;
  /** The rest of the current page, the next entry last. */
  #entries: Entry[] = [];

  constructor(level: Level, db: Database, options: RangeOptions) {
    super(level, options as object);
    this.#db = db;
    this.#options = options;
    this.#snapshot = options.snapshot?.inner ?? db.snapshot();
    this.#pages = this.#scan({});
  }

  protected async _next(): Promise<Entry | undefined> {
    if (this.#entries.length === 0)
      this.#entries = (await this.#pages?.next())?.value?.reverse() ?? [];
    return this.#entries.pop();
  }

  protected _seek(target: Uint8Array) {
    const { gt, gte, lt, lte } = rangeOf(this.#options);
    const order = (bound: Uint8Array | undefined, without: number) =>
      bound ? compare(target, bound) : without;
    const isInRange =
      order(gt, 1) > 0 && order(gte, 1) >= 0 && order(lt, -1) < 0 && order(lte, -1) <= 0;
    const start = this.#options.reverse ? { lte: target } : { gte: target };
    this.#pages = isInRange ? this.#scan(start) : undefined;
    this.#entries = [];
  }

  protected _close() {
    if (!this.#options.snapshot) this.#snapshot.close();
    return Promise.resolve();
  }

  #scan(start: Range) {
    return this.#db.scan({ ...scanOf(this.#options), ...start, snapshot: this.#snapshot }).pages();
  }
}

/** In Level, `gte` and `lte` replace `gt` and `lt`. */
function rangeOf({
  gt,
  gte,
  lt,
  lte,
}: RangeOptions): Pick<RangeOptions, "gt" | "gte" | "lt" | "lte"> {
  return { ...(gte ? { gte } : gt && { gt }), ...(lte ? { lte } : lt && { lt }) };
}

function scanOf(options: RangeOptions) {
  const { reverse, limit } = options;
  return {
    ...rangeOf(options),
    reverse,
    limit: limit < 0 ? Infinity : limit,
    bytes: true as const,
  };
}
