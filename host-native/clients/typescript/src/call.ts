/**
 * Retries a request until its deadline.
 *
 * **Invariant: all attempts of a write have one idempotency key**, so it is applied at most once.
 */

import type { Bytes } from "./arguments.ts";
import type { Cluster } from "./cluster.ts";
import { NoriKVError, hasCode, isTransient, notApplied, uncertain } from "./error.ts";
import { Exchange } from "./exchange.ts";
import { Failures } from "./failures.ts";
import type { Queue } from "./queue.ts";
import { backoffMs, sleep, stopwatch, withJitter } from "./time.ts";
import type { HttpRequest, ResponseHeaders } from "./transport.ts";
import { UPLOAD_BYTES_MIN } from "./uploads.ts";
import { type Query, queryString, randomHex } from "./wire.ts";

const OVERLOAD_DELAY_MS = 250;
const OVERLOAD_RETRIES_MAX = 8;
/** At 150 ms of latency, a contended snapshot takes 4 s, after up to 10 s of waiting for its turn. */
const SNAPSHOT_HOLD_MS = 15_000;
/** Keeps the age of a repeated upload well below the ten minutes that a group remembers its key. */
const REPEATED_UPLOAD_MS_MAX = 120_000;

export class IdempotencyKey {
  ageMs = stopwatch();
  /** Whether an attempt with this key may have been applied. */
  maybeApplied = false;

  constructor(
    readonly text = randomHex(16),
    /** False for a caller's key, which another call may have used at any time. */
    readonly hasKnownAge = true,
  ) {}
}

export interface Request<T> {
  method: "GET" | "PUT" | "POST" | "DELETE";
  path: string;
  query?: Query;
  headers?: Record<string, string>;
  body?: Bytes;
  /** A request has one exactly if it writes. */
  idempotency?: IdempotencyKey | undefined;
  signal?: AbortSignal | undefined;
  /** How long the node may hold the request on purpose. That time is not silence. */
  holdMs?: number;
  /** It may need a new snapshot of a range that is being written, which can take many seconds. */
  mayTakeSnapshot?: boolean;
  /** Decodes a successful response. */
  parse: (body: Bytes, headers: ResponseHeaders) => T;
  /** The error within a successful response, if another attempt may get further. */
  unfinished?: (result: T) => NoriKVError | undefined;
}

interface Limits {
  queue?: Queue;
  /** The time that the caller has left. */
  leftMs?: () => number;
  attemptTimeoutMs?: number;
}

export async function call<T>(
  cluster: Cluster,
  request: Request<T>,
  limits: Limits = {},
): Promise<T> {
  const { queue = cluster.queue, leftMs, attemptTimeoutMs } = limits;
  const { idempotency, signal } = request;
  let usedMs = 0;
  if (!queue.tryEnter()) {
    const queuedMs = stopwatch();
    if (!(await queue.enter(signal))) throw signal?.reason;
    // The queue uses up a call's time only while no node serves.
    usedMs = Math.min(queuedMs(), cluster.sinceServedMs());
  }
  try {
    const timeoutMs = Math.min(cluster.timeoutMs - usedMs, leftMs?.() ?? Infinity);
    if (timeoutMs <= 0) {
      const reason = "the call was queued behind calls that got no result";
      const next = "check that the nodes are running, and try again";
      throw outcome(new NoriKVError("unreachable", reason, "no", next), idempotency);
    }
    // A lock repeats an unanswered put in a new call. Its age still counts from the first.
    if (idempotency && !idempotency.maybeApplied) idempotency.ageMs = stopwatch();
    return await retry(cluster, request, timeoutMs, attemptTimeoutMs);
  } finally {
    queue.leave();
  }
}

/** Like `call`, ahead of the calls that queue. */
export async function retry<T>(
  cluster: Cluster,
  request: Request<T>,
  timeoutMs = cluster.timeoutMs,
  attemptTimeoutMs = cluster.attemptTimeoutMs,
): Promise<T> {
  const { idempotency, signal } = request;
  signal?.throwIfAborted();
  checkSize(request);
  const size = request.body?.length ?? 0;
  const elapsedMs = stopwatch();
  const leftMs = () => timeoutMs - elapsedMs();
  const failures = new Failures(cluster);
  let wasOverloaded = false;
  let isLineSlow = false;
  // One timeout may be its node's fault. After two, the snapshot seems to need more time.
  const isSnapshotSlow = (silences: number) =>
    request.mayTakeSnapshot === true && silences >= Math.min(cluster.origins.length, 2);
  for (let attempts = 1, silences = 0, overloads = 0; ; attempts++) {
    const isOverloadRetry = wasOverloaded;
    if (isOverloadRetry) cluster.overloadRetries++;
    const origin = failures.pick();
    const plainMs = cluster.silenceMs(silences, attemptTimeoutMs);
    const holdMs = isSnapshotSlow(silences)
      ? Math.min(Math.max(leftMs() - plainMs, 0), SNAPSHOT_HOLD_MS)
      : (request.holdMs ?? 0);
    const silenceMs = Math.min(holdMs + plainMs, leftMs());
    const exchange = new Exchange(origin, () => Math.min(silenceMs, leftMs()), signal);
    const extensionMs = uploadExtensionMs(idempotency, isLineSlow, timeoutMs);
    const upload =
      size < UPLOAD_BYTES_MIN
        ? undefined
        : cluster.uploadsTo(origin).track(exchange, { size, silenceMs, extensionMs });
    let reported: NoriKVError;
    try {
      const [body, headers] = await exchange.request(
        cluster.send,
        encode(request, { silenceMs, extensionMs, holdMs }),
      );
      const result = exchange.decode(() => request.parse(body, headers));
      const unfinished = request.unfinished?.(result);
      if (unfinished) throw unfinished;
      failures.accepted(origin);
      cluster.answered(origin);
      cluster.sinceServedMs = stopwatch();
      return result;
    } catch (error) {
      if (!(error instanceof NoriKVError)) throw error;
      if (idempotency && error.applied !== "no") idempotency.maybeApplied = true;
      // A caller who aborts sooner than an attempt times out must still get to another node.
      if (signal?.aborted && !request.holdMs) cluster.leave(origin);
      signal?.throwIfAborted();
      wasOverloaded = error.code === "overloaded";
      if (exchange.wasSilent && upload?.isNodeAlive) isLineSlow = true;
      const ranOut = exchange.wasSilent || error.code === "timed_out";
      // A longer timeout also lets the request wait longer for admission.
      silences += Number(ranOut || wasOverloaded);
      // The deadline can leave the last attempt a few milliseconds. That says nothing about the
      // node, and must not hide an earlier cause.
      const wasCutShort = ranOut && silenceMs < holdMs + attemptTimeoutMs / 2;
      const final = failures.finalError(origin, error, isTransient(error));
      // The first long attempt stays at a node that has responded. The next one may be frozen.
      const isBusy =
        error.code === "timed_out" && isSnapshotSlow(silences) && !isSnapshotSlow(silences - 1);
      if (!wasCutShort && !isBusy && (isTransient(error) || error.code === "bad_response")) {
        cluster.failed(origin, error);
      }
      if (final) {
        // A rejection such as `not_found` also shows that the queue moves.
        cluster.sinceServedMs = stopwatch();
        throw outcome(final, idempotency);
      }
      reported = failures.mostInformative(exchange, error, wasCutShort);
    } finally {
      upload?.end();
      if (isOverloadRetry) cluster.overloadRetries--;
    }
    // Each node gets one attempt without a delay.
    const retries = attempts - cluster.origins.length;
    if (wasOverloaded) await waitAfterOverload(cluster, overloads++, leftMs(), signal);
    else if (retries >= 0) await sleep(Math.min(backoffMs(retries), leftMs()), signal);
    signal?.throwIfAborted();
    if (leftMs() <= 0) throw outcome(reported, idempotency);
  }
}

/**
 * How long a slow upload may extend its attempt. A repeated write declares that time in its key's
 * age, and a busy group rejects old keys. So it gets an extension only once it has needed one.
 */
function uploadExtensionMs(
  idempotency: IdempotencyKey | undefined,
  isLineSlow: boolean,
  timeoutMs: number,
): number {
  if (!idempotency?.maybeApplied) return timeoutMs;
  return isLineSlow ? Math.min(timeoutMs, REPEATED_UPLOAD_MS_MAX) : 0;
}

/**
 * Backs off, and then waits until few other rejected calls are retrying. So each rejection lowers the
 * client's concurrency. Half of `leftMs` remains for the attempt.
 */
async function waitAfterOverload(
  cluster: Cluster,
  earlier: number,
  leftMs: number,
  signal?: AbortSignal,
): Promise<void> {
  const limitMs = Math.min(Math.max(leftMs / 2, OVERLOAD_DELAY_MS), leftMs);
  const waitedMs = stopwatch();
  do {
    const delayMs = withJitter(OVERLOAD_DELAY_MS * 2 ** Math.min(earlier, 3));
    await sleep(Math.min(delayMs, limitMs - waitedMs()), signal);
    signal?.throwIfAborted();
  } while (cluster.overloadRetries >= OVERLOAD_RETRIES_MAX && waitedMs() < limitMs);
}

/** The HTTP request of one attempt. */
function encode<T>(
  request: Request<T>,
  { silenceMs, extensionMs, holdMs }: { silenceMs: number; extensionMs: number; holdMs: number },
): HttpRequest {
  const { method, path, query = {}, body = null, idempotency } = request;
  const headers = { ...request.headers };
  if (idempotency) headers["idempotency-key"] = idempotency.text;
  if (idempotency?.hasKnownAge) {
    // The request may take as long as the attempt to arrive.
    const ageMs = idempotency.maybeApplied ? idempotency.ageMs() + silenceMs + extensionMs : 0;
    headers["idempotency-key-age"] = String(Math.ceil(ageMs));
  }
  // A node that waits for a frozen leader must say so in time, or it would seem frozen itself.
  const nodeMs = Math.min(Math.max(Math.floor(holdMs + (silenceMs - holdMs) * 0.8), 1), 60_000);
  const parameters = queryString(query);
  return {
    method,
    path: `${path}?${parameters}${parameters && "&"}timeout_ms=${nodeMs}`,
    headers,
    body,
  };
}

/** The error of a whole call, given that of one attempt. */
function outcome(error: NoriKVError, idempotency?: IdempotencyKey): NoriKVError {
  if (!idempotency) return notApplied(error);
  // These are the group's results for the key. Every other attempt got the same.
  const isFinal = hasCode(
    error,
    "precondition_failed",
    "idempotency_mismatch",
    "not_a_number",
    "overflow",
  );
  return idempotency.maybeApplied && error.applied === "no" && !isFinal ? uncertain(error) : error;
}

/** A node cuts off a request that is far too large, which would look like a lost connection. */
function checkSize<T>({ query = {}, body }: Request<T>): void {
  const isLong = Object.values(query).some(
    (part) => typeof part === "object" && part.length > 4096,
  );
  if (isLong || (body && body.length > 2 << 20)) {
    const reason = isLong ? "a key is over the limit of 1,024 bytes" : "the request is over 2 MiB";
    throw new NoriKVError("too_large", reason, "no", "make it smaller, or split it");
  }
}
