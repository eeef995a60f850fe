/** What every runtime's entry exports besides `open`. */

export type { Data } from "./api/codec.ts";
export type { Database } from "./api/database.ts";
export type { Keyspace } from "./api/keyspace.ts";
export type {
  GetOptions,
  OpenOptions,
  Operation,
  PutOptions,
  Range,
  ScanOptions,
  WriteOptions,
} from "./api/options.ts";
export type { Scan } from "./api/scan.ts";
export type { Snapshot } from "./api/snapshot.ts";
export { type ErrorCode, NoriError } from "./error.ts";
