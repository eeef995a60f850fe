/** Requests for single keys. The key goes into the query, since URLs resolve `.` and `..` in paths. */

import { type Bytes, type Data, type Version } from "./arguments.ts";
import { bytes, flag, int64, list, only, versionParts } from "./arguments.ts";
import type { Request } from "./call.ts";
import { invalid } from "./error.ts";
import { type ReadOptions, type WriteOptions, WRITE_OPTIONS } from "./options.ts";
import { checkOptions, consistencyOf, signalOf, writeFields } from "./options.ts";
import { type Entry, type Expiry, type ItemBody, type Query } from "./wire.ts";
import {
  base64,
  entryOf,
  expiryFields,
  formatJson,
  parseJson,
  required,
  versionOf,
} from "./wire.ts";

export interface DeleteOptions extends WriteOptions {
  /** Fails with `precondition_failed` unless the key has this version. */
  ifVersion?: Version;
}

export interface PutOptions extends DeleteOptions, Expiry {
  /** Fails with `precondition_failed` if the key exists. */
  ifAbsent?: boolean | undefined;
}

export function get(key: Data, options: ReadOptions): Request<{ value: Bytes; ttlMs: number }> {
  return {
    method: "GET",
    path: "/kv/",
    query: { key: bytes("key", key), consistency: consistencyOf(options, 1) },
    signal: signalOf(options),
    parse: (value, headers) => {
      // A page that another server sends for every path must not pass as a value.
      if (!headers.get("etag")?.match(/"\d+-\d+"/)) throw new Error("the version is missing");
      return { value, ttlMs: Number(headers.get("norikv-ttl-ms") ?? Infinity) };
    },
  };
}

export function getMany(
  keys: readonly Data[],
  atomic: boolean,
  options: ReadOptions,
): Request<(Entry | undefined)[]> {
  const copies = list("keys", keys).map((key) => bytes("key", key));
  const consistency = consistencyOf(options, copies.length);
  return {
    method: "POST",
    path: "/get",
    query: { atomic, consistency },
    mayTakeSnapshot: !consistency && copies.length > 1,
    signal: signalOf(options),
    body: formatJson({ keys_b64: copies.map(base64) }),
    parse: (body) => {
      const { results } = parseJson(body) as { results: ItemBody[] };
      if (results.length !== copies.length) throw new Error("a result is missing");
      return results.map((item, nth) => (item.exists ? entryOf(item, copies[nth]) : undefined));
    },
  };
}

export function put(key: Data, value: Data, options: PutOptions): Request<Version> {
  only("put", options, ["ttlMs", "expiresAtMs", "ifVersion", "ifAbsent", ...WRITE_OPTIONS]);
  const request = write("PUT", "/kv/", key, expiryQuery(options), options);
  return { ...request, headers: condition(options), body: bytes("value", value) };
}

export function remove(key: Data, options: DeleteOptions): Request<boolean> {
  only("delete", options, ["ifVersion", ...WRITE_OPTIONS]);
  return {
    ...write("DELETE", "/kv/", key, { existed: true }, options),
    headers: condition(options),
    parse: (body) => required((parseJson(body) as { existed?: boolean }).existed),
  };
}

export function incr(key: Data, by: number | bigint, options: WriteOptions): Request<bigint> {
  only("incr", options, WRITE_OPTIONS);
  return {
    ...write("POST", "/incr/", key, { by: int64("by", by) }, options),
    parse: (body) => BigInt((parseJson(body) as { value_text: string }).value_text),
  };
}

export function expire(key: Data, options: Expiry & DeleteOptions): Request<Version> {
  only("expire", options, ["ttlMs", "expiresAtMs", "ifVersion", ...WRITE_OPTIONS]);
  return {
    ...write("PUT", "/ttl/", key, expiryQuery(options), options),
    headers: condition(options),
  };
}

export function persist(key: Data, options: DeleteOptions): Request<Version> {
  checkOptions("persist", options, ["ifVersion", ...WRITE_OPTIONS]);
  return { ...write("DELETE", "/ttl/", key, {}, options), headers: condition(options) };
}

function write(
  method: "PUT" | "POST" | "DELETE",
  path: string,
  key: Data,
  query: Query,
  options: WriteOptions,
) {
  return {
    method,
    path,
    query: { key: bytes("key", key), ...query },
    ...writeFields(options),
    parse: (body: Bytes) => versionOf(parseJson(body) as ItemBody),
  };
}

function expiryQuery(expiry: Expiry): Query {
  const { ttl_ms, expires_at_ms } = expiryFields(expiry);
  return { ttl: ttl_ms && `${ttl_ms}ms`, expires_at_ms };
}

function condition(options: PutOptions): Record<string, string> {
  const ifAbsent = flag("ifAbsent", options.ifAbsent);
  // `ifVersion: entry?.version` must not become a write without a condition.
  if (!("ifVersion" in (Object(options) as object)))
    return ifAbsent ? { "if-none-match": "*" } : {};
  if (ifAbsent) throw invalid("ifVersion and ifAbsent are mutually exclusive", "specify only one");
  const { term, index } = versionParts(options.ifVersion);
  return { "if-match": `"${term}-${index}"` };
}
