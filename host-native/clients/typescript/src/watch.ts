/**
 * Watches of keys.
 *
 * **Invariant: an event is returned only once its cursor has arrived**, so none is returned twice
 * after a switch to another node.
 */

import { type Bytes, type Data, type Version, bytes, flag, only } from "./arguments.ts";
import type { Cluster } from "./cluster.ts";
import { NoriKVError, hasCode, invalid, isTransient } from "./error.ts";
import { Exchange } from "./exchange.ts";
import { backoffMs, sleep, stopwatch } from "./time.ts";
import { type Entry, type ErrorBody, type ItemBody, bytesOf, concat, entryOf } from "./wire.ts";
import { errorOf, parseJson, queryString, required, splitLines, versionOf } from "./wire.ts";

export interface WatchOptions {
  /** The `cursor` of an earlier watch or of a scan. Without it the watch begins now. */
  cursor?: string | undefined;
  /** Also reports values that expire, as deletions. */
  expiries?: boolean | undefined;
}

export type WatchEvent =
  | ({ type: "put" } & Entry)
  | { type: "delete"; key: Bytes; value?: undefined; version: Version; expired: boolean };

/** The end of a `for await` loop closes the connection. Another loop goes on, also after an error. */
export interface Watch extends AsyncIterable<WatchEvent> {
  /** A watch from here misses none of the later events. It may repeat the last few. */
  readonly cursor: string;
  /** Ends the iteration, and lets the process exit. */
  close(): void;
}

interface Page {
  events: WatchEvent[];
  cursor: string;
}

interface Position {
  prefix: Bytes;
  cursor: string;
  expiries: boolean;
}

type Line = ItemBody & ErrorBody & { event: string; cursor?: string; expired?: boolean };

/** A node sends some line at least this often. */
const HEARTBEAT_MS = 5_000;

export async function watch(cluster: Cluster, prefix: Data, options: WatchOptions): Promise<Watch> {
  only("watch", options, ["cursor", "expiries"]);
  let { cursor = "" } = options;
  if (typeof cursor !== "string" || options.cursor === "") {
    throw invalid("cursor must be the `cursor` of a scan or a watch, or undefined");
  }
  const keys = { prefix: bytes("prefix", prefix), expiries: flag("expiries", options.expiries) };
  const stop = new AbortController();
  let source = pages(cluster, { ...keys, cursor }, stop.signal);
  // The first page has no events. It fixes the position.
  cursor = (await source.next()).value?.cursor ?? cursor;
  // The events that no loop has taken yet, in reverse, and the cursor after them.
  let rest: Page = { events: [], cursor };

  async function* iterate(): AsyncGenerator<WatchEvent> {
    try {
      while (!stop.signal.aborted) {
        const event = rest.events.pop();
        if (rest.events.length === 0) cursor = rest.cursor;
        if (event) yield event;
        else {
          rest = (await source.next()).value ?? rest;
          rest.events.reverse();
        }
      }
    } finally {
      await source.return(undefined);
      // Generators are lazy, so only another loop connects again.
      source = pages(cluster, { ...keys, cursor: rest.cursor }, stop.signal);
      events = iterate();
    }
  }
  let events = iterate();
  return {
    get cursor() {
      return cursor;
    },
    close: () => stop.abort(),
    [Symbol.asyncIterator]: () => events,
  };
}

/** The pages of a watch, from whichever node has them, until `signal` aborts. */
export async function* pages(
  cluster: Cluster,
  position: Position,
  signal: AbortSignal,
): AsyncGenerator<Page, undefined> {
  const isClosed = () => signal.aborted;
  // The time limit runs from the first failure, so a quiet wait does not use it up.
  let outage: { elapsedMs: () => number; failures: number; silences: number } | undefined;
  // The first `compacted`, and the nodes that may still have the events.
  let compacted: { error: NoriKVError; others: string[] } | undefined;
  while (!isClosed()) {
    let silenceMs = cluster.silenceMs(outage?.silences ?? 0);
    const origin = compacted?.others.shift() ?? cluster.pick();
    const exchange = new Exchange(origin, () => silenceMs);
    const close = () => exchange.close();
    signal.addEventListener("abort", close);
    try {
      const target = `/watch?${queryString({ ...position })}`;
      await exchange.send(cluster.fetch, target, { method: "GET", headers: {}, body: null });
      // With a cursor, the first line may take as long as a heartbeat.
      if (position.cursor) yield { events: [], cursor: position.cursor };
      silenceMs += HEARTBEAT_MS;
      for await (const page of read(exchange)) {
        position = { ...position, cursor: page.cursor };
        outage = compacted = undefined;
        yield page;
      }
    } catch (error) {
      if (isClosed()) return;
      if (!(error instanceof NoriKVError)) throw error;
      if (error.code === "bad_response") cluster.failed(origin, error);
      const failure = new NoriKVError(error.code, error.reason, "no", error.next);
      if (error.code === "compacted") compacted ??= { error, others: cluster.after(origin) };
      else if (isTransient(error) || hasCode(error, "internal", "corrupt", "no_space")) {
        cluster.failed(origin, error);
      } else throw failure;
      if (compacted?.others.length === 0) throw compacted.error;
      outage ??= { elapsedMs: stopwatch(), failures: 0, silences: 0 };
      if (!compacted && outage.elapsedMs() >= cluster.timeoutMs) throw failure;
      outage.silences += Number(exchange.wasSilent);
      await sleep(backoffMs(outage.failures++), signal);
    } finally {
      signal.removeEventListener("abort", close);
      close();
    }
  }
}

/** The pages of one response. It ends only with an error. */
async function* read(exchange: Exchange): AsyncGenerator<Page> {
  let partial: Uint8Array[] = [];
  let events: WatchEvent[] = [];
  for (let chunk; (chunk = await exchange.read());) {
    partial.push(chunk);
    if (!chunk.includes(10)) continue;
    const [lines, rest] = splitLines(concat(partial));
    partial = [rest];
    for (const line of lines) {
      const parsed = exchange.decode(() => parseLine(parseJson(line) as Line));
      if (parsed instanceof NoriKVError) throw parsed;
      if (typeof parsed === "string") {
        yield { events, cursor: parsed };
        events = [];
      } else events.push(parsed);
    }
  }
  throw exchange.lost("the node ended the watch");
}

function parseLine(line: Line): WatchEvent | string | NoriKVError {
  switch (line.event) {
    case "put":
      return { type: "put", ...entryOf(line) };
    case "delete": {
      const expired = line.expired === true;
      return { type: "delete", key: bytesOf(line, "key"), version: versionOf(line), expired };
    }
    case "cursor":
      return required(line.cursor);
    default:
      return errorOf(line);
  }
}
