/** Scans, counts and deletes ranges of keys, in as many requests as it takes. */

import { type Bytes, type Data, flag, only, optionalBytes, whole } from "./arguments.ts";
import { IdempotencyKey, type Request, call } from "./call.ts";
import type { Cluster } from "./cluster.ts";
import { NoriKVError, hasCode, invalid, uncertain } from "./error.ts";
import {
  type CallOptions,
  type ReadOptions,
  READ_OPTIONS,
  consistencyOf,
  signalOf,
} from "./options.ts";
import { Pin } from "./pin.ts";
import type { ResponseHeaders } from "./transport.ts";
import {
  type Entry,
  type ItemBody,
  type Query,
  entryOf,
  parseJson,
  required,
  splitLines,
} from "./wire.ts";

/** The keys that begin with `prefix`, from `start` up to but excluding `end`. */
export interface Range {
  prefix?: Data | undefined;
  start?: Data | undefined;
  end?: Data | undefined;
}

export interface ScanOptions extends Range, ReadOptions {
  reverse?: boolean | undefined;
  /** The most entries of the whole scan. */
  limit?: number | undefined;
  /** The most entries of one request: 1,000 by default. */
  pageSize?: number | undefined;
  /** Leaves the values empty. */
  keysOnly?: boolean | undefined;
  /** Lists one level of a tree, without values. */
  delimiter?: Data | undefined;
}

export interface ScanEntry extends Entry {
  /** With `delimiter`: the entry stands for all keys that begin with its key. */
  folder?: true;
}

/**
 * Each iteration scans from the start. By default it shows one snapshot, or fails with
 * `snapshot_lost`. An iterator keeps its snapshot until it ends, is closed or is collected.
 */
export interface Scan extends AsyncIterable<ScanEntry> {
  /**
   * A watch from here misses no change that the scan lacks. It may repeat changes that later pages
   * include. Reading it before the first page throws.
   */
  readonly cursor: string;
}

export interface DeleteRangeOptions extends Range, CallOptions {
  /** Only counts the keys that would be deleted. */
  dryRun?: boolean | undefined;
  /** Allows a range with no part, or with one that is empty or undefined. Such a part is no bound. */
  confirm?: boolean | undefined;
}

const PARTS = ["prefix", "start", "end"] as const;

/** With many groups, the header would be too large for a proxy. */
const CURSOR_IN_BODY = "watch-cursor=body";
const ONE_SNAPSHOT = "snapshot";
/** How often a read starts again if it loses its snapshot before it has delivered anything. */
const RESTARTS_MAX = 3;

export function scan(cluster: Cluster, options: ScanOptions): Scan {
  only("scan", options, [
    ...PARTS,
    "reverse",
    "limit",
    "pageSize",
    "keysOnly",
    "delimiter",
    ...READ_OPTIONS,
  ]);
  const signal = signalOf(options);
  const limit = whole("limit", options.limit, 0) ?? Infinity;
  const pageSize = whole("pageSize", options.pageSize) ?? 1000;
  const query = {
    ...rangeQuery(options),
    consistency: consistencyOf(options),
    reverse: flag("reverse", options.reverse),
    keys_only: flag("keysOnly", options.keysOnly),
    delimiter: optionalBytes("delimiter", options.delimiter),
  };
  let position: string | undefined;

  async function* entries(pin: Pin) {
    let previous: Page | undefined;
    let hasDelivered = false;
    try {
      for (let left = limit, restarts = 0; left > 0;) {
        // A request for the first few keys must not make the nodes pin a snapshot.
        const isStrict = !query.consistency && (previous !== undefined || left > pageSize);
        const cursors = { cursor: previous?.cursor, watch_cursor: previous?.position };
        const pageQuery = { ...query, ...cursors, limit: Math.min(pageSize, left) };
        let page: Page;
        try {
          page = await scanPage(cluster, pageQuery, isStrict, signal);
          checkSnapshot(previous?.continuity, page.continuity);
        } catch (error) {
          if (!hasCode(error, "snapshot_lost")) throw error;
          pin.forget();
          if (hasDelivered || ++restarts > RESTARTS_MAX) throw error;
          previous = undefined;
          continue;
        }
        previous = page;
        position = page.position;
        left = page.cursor === undefined ? 0 : left - page.entries.length;
        // Without the preference, a page pins only if it is shorter than its limit.
        const isPinned = hasSnapshot(page.continuity) && (isStrict || left > 0);
        if (isPinned && page.cursor !== undefined) pin.keep(page.cursor);
        else pin.forget();
        if (left <= 0) pin.release();
        hasDelivered ||= page.entries.length > 0;
        yield* page.entries;
      }
    } finally {
      pin.release();
    }
  }

  return {
    get cursor() {
      // A watch without a cursor would begin now, and miss changes in silence.
      if (!position) throw invalid("the scan has no cursor yet", "iterate over it first");
      return position;
    },
    [Symbol.asyncIterator]() {
      const pin = new Pin(cluster);
      const iterator = entries(pin);
      pin.attach(iterator, signal);
      return iterator;
    },
  };
}

type Page = Awaited<ReturnType<typeof scanPage>>;

function scanPage(cluster: Cluster, query: Query, isStrict: boolean, signal?: AbortSignal) {
  return call(cluster, {
    method: "GET",
    path: "/kv",
    query,
    headers: { prefer: isStrict ? `${CURSOR_IN_BODY}, ${ONE_SNAPSHOT}` : CURSOR_IN_BODY },
    mayTakeSnapshot: !query.consistency,
    signal,
    parse: (body, headers) => {
      const [lines, rest] = splitLines(body);
      const position = (parseJson(lines.shift() ?? rest) as { cursor?: string }).cursor;
      if (!position || rest.length > 0) throw new Error("the page is incomplete");
      const entries = lines.map((line): ScanEntry => {
        const item = parseJson(line) as ItemBody & { folder?: boolean };
        return { ...entryOf({ value: "", ...item }), ...(item.folder && { folder: true }) };
      });
      const cursor = headers.get("norikv-cursor") ?? undefined;
      return { entries, position, cursor, continuity: continuityOf(headers) };
    },
  });
}

export async function count(cluster: Cluster, options: Range & ReadOptions): Promise<number> {
  only("count", options, [...PARTS, ...READ_OPTIONS]);
  const query = { ...rangeQuery(options), consistency: consistencyOf(options) };
  return countInSteps(cluster, { method: "GET", path: "/count", query, signal: signalOf(options) });
}

type CountRequest = Omit<Request<unknown>, "parse" | "unfinished">;

async function countInSteps(cluster: Cluster, request: CountRequest) {
  const strict = { ...request, headers: { prefer: ONE_SNAPSHOT }, mayTakeSnapshot: true };
  for (let restarts = 0; ; restarts++) {
    try {
      return await countOnce(cluster, request.query?.consistency ? request : strict);
    } catch (error) {
      if (!hasCode(error, "snapshot_lost") || restarts === RESTARTS_MAX) throw error;
    }
  }
}

async function countOnce(cluster: Cluster, request: CountRequest) {
  const query = { ...request.query };
  let sum = 0;
  let previous: string | undefined;
  do {
    const step = await call(cluster, {
      ...request,
      query,
      parse: (body, headers) => ({ ...progress(body), continuity: continuityOf(headers) }),
    });
    checkSnapshot(previous, step.continuity);
    previous = step.continuity;
    sum += step.keys;
    query.continuation = step.continuation;
  } while (query.continuation);
  return sum;
}

/**
 * Every request that deletes has a continuation. It fixes which writes the deletion may remove, so
 * a late duplicate of a request removes nothing newer.
 */
export async function deleteRange(cluster: Cluster, options: DeleteRangeOptions): Promise<number> {
  only("deleteRange", options, [...PARTS, "confirm", "dryRun", "signal"]);
  const signal = signalOf(options);
  const all = flag("confirm", options.confirm);
  const { prefix, from, to } = rangeQuery(options);
  const named = PARTS.filter((part) => part in options);
  const empty = named.find((part) => !options[part]?.length);
  if (!all && (empty || named.length === 0)) {
    const reason = `${empty ?? "the range"} is empty or undefined, which could delete every key`;
    throw invalid(reason, "give it a value, or add confirm: true");
  }
  const query = { prefix, from, to: to?.length ? to : undefined, all };
  const request = { method: "DELETE", path: "/kv", signal, parse: progress } as const;
  if (flag("dryRun", options.dryRun)) {
    return countInSteps(cluster, { ...request, query: { ...query, dry_run: true } });
  }
  let { continuation } = await call(cluster, { ...request, query: { ...query, prepare: true } });
  const { text } = new IdempotencyKey();
  let sum = 0;
  try {
    while (continuation) {
      // The requests share the key, but each has its own age.
      const idempotency = new IdempotencyKey(text);
      const step = await call(cluster, {
        ...request,
        query: { ...query, continuation },
        idempotency,
      });
      sum += step.keys;
      continuation = step.continuation;
    }
  } catch (error) {
    if (sum === 0 || signal?.aborted || !(error instanceof NoriKVError)) throw error;
    throw uncertain(error, `; earlier requests in this deletion removed ${sum} keys`);
  }
  return sum;
}

function rangeQuery({ prefix, start, end }: Range) {
  return {
    prefix: optionalBytes("prefix", prefix),
    from: optionalBytes("start", start),
    to: optionalBytes("end", end),
  };
}

/** How a response relates to the previous one: `new`, `same` or `none`. */
function continuityOf(headers: ResponseHeaders): string {
  return headers.get("norikv-snapshot") ?? "none";
}

function hasSnapshot(continuity: string | undefined): boolean {
  return continuity === "new" || continuity === "same";
}

/** A node continues on another snapshot if a proxy has removed the preference. */
function checkSnapshot(previous: string | undefined, continuity: string): void {
  if (!hasSnapshot(previous) || continuity === "same") return;
  const next = "discard what was read, and start again";
  throw new NoriKVError("snapshot_lost", "the snapshot no longer exists", "no", next);
}

function progress(body: Bytes) {
  const step = parseJson(body) as { count?: number; deleted?: number; continuation?: string };
  return { keys: required(step.count ?? step.deleted), continuation: step.continuation };
}
