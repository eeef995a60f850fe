/** The formats of the HTTP API: queries, JSON with exact numbers, and entries. */

import { type Bytes, type Version, bytes, text, whole } from "./arguments.ts";
import { type Applied, type ErrorCode, NoriKVError, invalid } from "./error.ts";

/** A key with its value. */
export interface Entry {
  key: Bytes;
  value: Bytes;
  version: Version;
  /** When the value expires, in milliseconds since 1970. */
  expiresAtMs?: number;
}

/** When a value expires. Give at most one of the two. */
export interface Expiry {
  ttlMs?: number | undefined;
  /** In milliseconds since 1970. */
  expiresAtMs?: number | undefined;
}

/** The fields that entries, events and the results of steps share. */
export interface ItemBody {
  key?: string;
  key_b64?: string;
  value?: string;
  value_b64?: string;
  version?: { term: string; index: string };
  expires_at_ms?: number;
  exists?: boolean;
}

export interface ErrorBody {
  code: ErrorCode;
  message: string;
  applied: Applied;
  next: string;
}

/** Parameters that are `undefined` or `false` are left out. */
export type Query = Record<string, Uint8Array | string | number | bigint | boolean | undefined>;

/** The form of each byte in a query. */
const ESCAPED = Array.from({ length: 256 }, (_, byte) =>
  String.fromCharCode(byte).replace(/[^\w.~-]/, `%${hex(byte)}`),
);

export function queryString(query: Query): string {
  let pairs = "";
  for (const name of Object.keys(query)) {
    const value = query[name];
    if (value === undefined || value === false) continue;
    let escaped = "";
    if (typeof value === "object") for (const byte of value) escaped += ESCAPED[byte] ?? "";
    else escaped = encodeURIComponent(String(value));
    pairs += `${pairs && "&"}${name}=${escaped}`;
  }
  return pairs;
}

// JSON's numbers keep only 53 bits in JavaScript, so these two functions carry larger ones as
// strings. Their patterns match only the names of fields: within a string, a backslash would
// precede the closing quote.

export function parseJson(body: Uint8Array): unknown {
  return JSON.parse(text(body).replace(/"(term|index)":\s*(\d+)/g, '"$1":"$2"'));
}

export function formatJson(body: object): Bytes {
  const json = JSON.stringify(body, (_, value: unknown) =>
    typeof value === "bigint" ? String(value) : value,
  );
  return bytes("the body", json.replace(/"(term|index|by|number)":"(-?\d+)"/g, '"$1":$2'));
}

/** Splits NDJSON into its complete lines and the rest. */
export function splitLines(body: Bytes): [lines: Bytes[], rest: Bytes] {
  const lines = [];
  let start = 0;
  for (let end; (end = body.indexOf(10, start)) >= 0; start = end + 1) {
    lines.push(body.subarray(start, end));
  }
  return [lines, body.subarray(start)];
}

export function concat(chunks: readonly Uint8Array[]): Bytes {
  const all = new Uint8Array(chunks.reduce((sum, chunk) => sum + chunk.length, 0));
  let at = 0;
  for (const chunk of chunks) {
    all.set(chunk, at);
    at += chunk.length;
  }
  return all;
}

/** The JSON field for a key or a value: text as it is, and bytes in base64. */
export function field(name: string, data: unknown): Record<string, string> {
  const checked = bytes(name, data);
  return typeof data === "string" ? { [name]: data } : { [`${name}_b64`]: base64(checked) };
}

export function expiryFields({ ttlMs, expiresAtMs }: Expiry) {
  if (ttlMs !== undefined && expiresAtMs !== undefined) {
    throw invalid("ttlMs and expiresAtMs both set the expiry", "specify only one");
  }
  return { ttl_ms: whole("ttlMs", ttlMs), expires_at_ms: whole("expiresAtMs", expiresAtMs, 0) };
}

export function bytesOf(item: ItemBody, name: "key" | "value"): Bytes {
  const encoded = item[`${name}_b64`];
  if (encoded === undefined) return bytes(name, item[name]);
  const chars = atob(encoded);
  return new Uint8Array(chars.length).map((_, at) => chars.charCodeAt(at));
}

export function required<T>(part: T | undefined): T {
  if (part === undefined) throw new Error("a field is missing");
  return part;
}

export function versionOf(item: ItemBody): Version {
  const { term, index } = required(item.version);
  return `${term}-${index}`;
}

export function expiryOf({ expires_at_ms: at }: ItemBody): { expiresAtMs?: number } {
  // The bound is 285,000 years away, and lets a put take the number back.
  return at === undefined ? {} : { expiresAtMs: Math.min(at, Number.MAX_SAFE_INTEGER) };
}

export function entryOf(item: ItemBody, key: Bytes = bytesOf(item, "key")): Entry {
  return { key, value: bytesOf(item, "value"), version: versionOf(item), ...expiryOf(item) };
}

export function errorOf({ code, message, applied, next }: ErrorBody): NoriKVError {
  if ([code, message, applied, next].some((part) => typeof part !== "string")) {
    throw new Error("the error is incomplete");
  }
  // The node names flags of the command line and parameters of HTTP, not the client's arguments.
  if (code === "unauthenticated") {
    next = "pass a valid token as `token`, or set NORIKV_TOKEN";
  } else if (code === "forbidden" && message.includes("only over TLS")) {
    message = "this cluster accepts requests only over TLS";
    next = "set `ca` or NORIKV_CA to its `authority/ca.crt`, and do not use http://";
  } else if (code === "invalid") {
    message = message.replace("`from`", "`start`").replace("`to`", "`end`");
  }
  // The node speaks of this attempt. It has forgotten what became of the earlier ones.
  return new NoriKVError(code, message, code === "idempotency_expired" ? "unknown" : applied, next);
}

export function base64(data: Uint8Array): string {
  return btoa(latin1(data));
}

/** A page on plain HTTP has no `crypto.randomUUID`. */
export function randomHex(byteCount: number): string {
  return Array.from(crypto.getRandomValues(new Uint8Array(byteCount)), hex).join("");
}

export function hex(byte: number): string {
  return byte.toString(16).padStart(2, "0");
}

/** One character for each byte. */
export function latin1(data: Uint8Array): string {
  let chars = "";
  // A function takes only so many arguments.
  for (let at = 0; at < data.length; at += 8192) {
    chars += String.fromCharCode(...data.subarray(at, at + 8192));
  }
  return chars;
}
