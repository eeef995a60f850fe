/** Uses every export of the package as b7826298 released it. Never change this program. */
/* eslint-disable @typescript-eslint/no-unnecessary-type-annotations -- they pin the released types */

import {
  type Data,
  type Database,
  type ErrorCode,
  type GetOptions,
  type Keyspace,
  NoriError,
  open,
  type OpenOptions,
  type Operation,
  type PutOptions,
  type Range,
  type Scan,
  type ScanOptions,
  type Snapshot,
  type WriteOptions,
} from "norikv";
import { NoriLevel } from "norikv/level";

function expect(actual: unknown, expected: unknown) {
  const [got, wanted] = [actual, expected].map((value) => JSON.stringify([value]));
  if (got !== wanted) throw new Error(`got ${String(got)}, expected ${String(wanted)}`);
}

const bytes = (...values: number[]) => new Uint8Array(values);

const opening: Required<OpenOptions> = { memory: false, sync: false };
const db: Database = await open("released", opening);

const write: Required<WriteOptions> = { sync: true };
const put: Required<PutOptions> = { ttlMs: 600_000, sync: false };
const data: Data[] = ["a", bytes(98), bytes(99).buffer];
for (const key of data) await db.put(key, key, put);
const text: string | undefined = await db.get("a");
expect(text, "a");

const snapshot: Snapshot = db.snapshot();
await db.delete("b", write);
const get: Required<GetOptions<true>> = { bytes: true, snapshot };
const old: Uint8Array | undefined = await db.get("b", get);
expect(old, bytes(98));

const range: Required<Range> = { prefix: "", gt: "", gte: "a", lt: "z", lte: "c" };
const scanning: Required<ScanOptions<false>> = {
  ...range,
  reverse: true,
  limit: 2,
  bytes: false,
  snapshot,
};
const scan: Scan<[string, string]> = db.scan(scanning);
const entries: [string, string][] = await scan.toArray();
expect(entries.flat(), ["c", "c", "b", "b"]);
for await (const [key, value] of scan) expect(key.toUpperCase(), value.toUpperCase());
for await (const page of scan.pages()) expect(page, entries);
snapshot.close();
const mixed: [string, Uint8Array][] = await db.scan({ bytes: "values", limit: 1 }).toArray();
expect(mixed, [["a", bytes(97)]]);
const raw: [Uint8Array, Uint8Array][] = await db.scan({ bytes: true, limit: 1 }).toArray();
expect(raw, [[bytes(97), bytes(97)]]);
const rawKeys: Uint8Array[] = await db.keys({ bytes: true }).toArray();
expect(rawKeys, [bytes(97), bytes(99)]);

const orders: Keyspace = db.keyspace("orders");
const operations: readonly Operation[] = [
  { type: "put", key: "1", value: "pear", ttlMs: 600_000, keyspace: "orders" },
  { type: "delete", key: "a", keyspace: "default" },
];
await db.batch(operations, write);
const swapped: boolean = await orders.compareAndSet("1", "pear", "plum", put);
expect([swapped, await orders.compareAndSet("1", undefined, undefined)], [true, false]);
const names: string[] = await db.keyspaces();
expect(names.includes("orders"), true);
await orders.clear(range, write);
await orders.clear();
const keys: string[] = await orders.keys().toArray();
expect(keys, []);
await db.sync();
await db.close();

// A new code would not compile here, and neither would a missing one.
const isRetried: Record<ErrorCode, boolean> = {
  CLOSED: false,
  CORRUPT: false,
  INVALID: false,
  IO: true,
  LOCKED: true,
  NOT_TEXT: false,
  QUOTA: true,
  SNAPSHOT_LOST: true,
  TOO_LARGE: false,
  UNSUPPORTED: false,
};
const error: unknown = await db.get("a").catch((thrown: unknown) => thrown);
expect(error instanceof NoriError && [error.name, error.code], ["NoriError", "CLOSED"]);
const own: Error & { code: ErrorCode } = new NoriError("IO", "own", { cause: error });
expect([isRetried[own.code], own.message], [true, "own"]);

const people = new NoriLevel<string, { born: number }>("released-level", {
  valueEncoding: "json",
  memory: true,
  sync: true,
});
await people.put("ada", { born: 1815 });
await people.batch([{ type: "put", key: "alan", value: { born: 1912 } }]);
const location: string = people.location;
expect([location, await people.has("ada")], ["released-level", true]);
expect(await people.get("ada"), { born: 1815 });
expect(await people.getMany(["alan"]), [{ born: 1912 }]);
expect(await people.keys({ gt: "ada" }).all(), ["alan"]);
await people.close();
console.log("ok");
