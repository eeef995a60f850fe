/**
 * Uses everything that 8afadfff added to the package. The program of b7826298 uses the rest. Never
 * change this program.
 */

import { type AssetOptions, destroy, open } from "norikv";
import {
  type BatchOperation,
  type BatchOptions,
  type ChainedBatch,
  type ChainedBatchWriteOptions,
  type DatabaseOptions,
  type DelOptions,
  NoriLevel,
  type PutOptions,
} from "norikv/level";

function expect(actual: unknown, expected: unknown) {
  const [got, wanted] = [actual, expected].map((value) => JSON.stringify([value]));
  if (got !== wanted) throw new Error(`got ${String(got)}, expected ${String(wanted)}`);
}

const wasm = new URL(import.meta.resolve("norikv/engine.wasm"));
const worker = new URL(import.meta.resolve("norikv/worker.js"));
const urls: Required<AssetOptions> = { wasm, worker };
const strings: AssetOptions = { wasm: wasm.href, worker: worker.href };

const db = await open("released", { sync: false, wasm, worker });
await db.put("a", "1");
await db.compact();
const secondHandle = await open("released", strings);
const value: Uint8Array<ArrayBuffer> | undefined = await secondHandle.get("a", { bytes: true });
expect(value, Uint8Array.of(49));
await secondHandle.close();
await db.close();

await destroy("released");
const recreated = await open("released", urls);
expect(await recreated.keys().toArray(), []);
await recreated.close();

const opening: DatabaseOptions<string, string> = { memory: true, sync: false, wasm, worker };
const level = new NoriLevel("released-level", opening);
await level.open();
const putOptions: PutOptions<string, number> = { sync: true, valueEncoding: "json" };
await level.put("a", 1, putOptions);
await level.put("b", "2");
const delOptions: DelOptions<string> = { sync: true };
await level.del("a", delOptions);
await level.del("b");
const operations: BatchOperation<NoriLevel, string, string>[] = [
  { type: "put", key: "c", value: "3" },
  { type: "del", key: "a" },
];
const batchOptions: BatchOptions<string, string> = { sync: true };
await level.batch(operations, batchOptions);
const chained: ChainedBatch<NoriLevel, string, string> = level.batch();
const writeOptions: ChainedBatchWriteOptions = { sync: true };
await chained.put("d", "4").write(writeOptions);
expect(await level.keys().all(), ["c", "d"]);
expect(typeof level.hooks.prewrite.add, "function");
await level.close();
console.log("ok");
