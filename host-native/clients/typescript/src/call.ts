/**
 * Retries a request until its deadline.
 *
 * **Invariant: all attempts of a write have one idempotency key**, so it is applied at most once.
 */

import type { Bytes } from "./arguments.ts";
import type { Cluster } from "./cluster.ts";
import { NoriKVError, hasCode, isTransient, uncertain } from "./error.ts";
import { Exchange, type FetchResponse } from "./exchange.ts";
import type { Queue } from "./queue.ts";
import { backoffMs, sleep, stopwatch, withJitter } from "./time.ts";
import { type Query, hex, queryString } from "./wire.ts";

const OVERLOAD_DELAY_MS = 250;
const OVERLOAD_RETRIES_MAX = 8;

export class IdempotencyKey {
  ageMs = stopwatch();
  /** Whether an attempt with this key may have been applied. */
  maybeApplied = false;

  // A page on plain HTTP has no `crypto.randomUUID`.
  constructor(
    readonly text = Array.from(crypto.getRandomValues(new Uint8Array(16)), hex).join(""),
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
  /** Decodes a successful response. */
  parse: (body: Bytes, headers: FetchResponse["headers"]) => T;
  /** The error within a successful response, if another attempt may get further. */
  unfinished?: (result: T) => NoriKVError | undefined;
}

interface Limits {
  queue?: Queue;
  /** The time that the caller has left. */
  leftMs?: () => number;
  attemptTimeoutMs?: number;
}

export function call<T>(cluster: Cluster, request: Request<T>, limits: Limits = {}): Promise<T> {
  const { queue = cluster.queue, leftMs = () => Infinity, attemptTimeoutMs } = limits;
  const { idempotency } = request;
  const queuedMs = stopwatch();
  return queue.run(() => {
    // The queue uses up a call's time only while no node serves.
    const usedMs = Math.min(queuedMs(), cluster.sinceServedMs());
    const timeoutMs = Math.min(cluster.timeoutMs - usedMs, leftMs());
    if (timeoutMs <= 0) {
      const reason = "the call was queued behind calls that got no result";
      const next = "check that the nodes run, and try again";
      throw outcome(new NoriKVError("unreachable", reason, "no", next), idempotency);
    }
    // A lock repeats an unanswered put in a new call. Its age still counts from the first.
    if (idempotency && !idempotency.maybeApplied) idempotency.ageMs = stopwatch();
    return retry(cluster, request, timeoutMs, attemptTimeoutMs);
  });
}

/** Like `call`, ahead of the calls that queue. */
export async function retry<T>(
  cluster: Cluster,
  request: Request<T>,
  timeoutMs = cluster.timeoutMs,
  attemptTimeoutMs = cluster.attemptTimeoutMs,
): Promise<T> {
  const { idempotency } = request;
  checkSize(request);
  const elapsedMs = stopwatch();
  const leftMs = () => timeoutMs - elapsedMs();
  let last: NoriKVError | undefined;
  let overloads = 0;
  for (let attempts = 1, silences = 0; ; attempts++) {
    const isOverloadRetry = last?.code === "overloaded";
    if (isOverloadRetry) cluster.overloadRetries++;
    const silenceMs = Math.min(cluster.silenceMs(silences, attemptTimeoutMs), leftMs());
    const exchange = new Exchange(cluster.pick(), () => Math.min(silenceMs, leftMs()));
    try {
      const result = await attempt(cluster, exchange, request, silenceMs);
      cluster.answered(exchange.origin);
      cluster.sinceServedMs = stopwatch();
      return result;
    } catch (error) {
      if (!(error instanceof NoriKVError)) throw error;
      if (idempotency && error.applied !== "no") idempotency.maybeApplied = true;
      const ranOut = exchange.wasSilent || error.code === "timed_out";
      // A longer timeout also lets the request wait longer for admission.
      silences += Number(ranOut || error.code === "overloaded");
      // The deadline can leave the last attempt a few milliseconds. That says nothing about the
      // node, and must not hide an earlier cause.
      const wasCutShort = ranOut && silenceMs < attemptTimeoutMs / 2;
      if (!wasCutShort && (isTransient(error) || error.code === "bad_response")) {
        cluster.failed(exchange.origin, error);
      }
      if (!isTransient(error)) {
        // A refusal such as `not_found` also shows that the queue moves.
        cluster.sinceServedMs = stopwatch();
        throw outcome(error, idempotency);
      }
      if (!last || !wasCutShort) last = error;
    } finally {
      if (isOverloadRetry) cluster.overloadRetries--;
    }
    // Each node gets one attempt without a delay.
    const retries = attempts - cluster.origins.length;
    if (last.code === "overloaded") await waitAfterOverload(cluster, overloads++, leftMs());
    else if (retries >= 0) await sleep(Math.min(backoffMs(retries), leftMs()));
    if (leftMs() <= 0) throw outcome(last, idempotency);
  }
}

/**
 * Backs off, and then waits until few other rejected calls are retrying. So each rejection lowers the
 * client's concurrency. Half of `leftMs` remains for the attempt.
 */
async function waitAfterOverload(cluster: Cluster, earlier: number, leftMs: number): Promise<void> {
  const limitMs = Math.min(Math.max(leftMs / 2, OVERLOAD_DELAY_MS), leftMs);
  const waitedMs = stopwatch();
  do {
    const delayMs = withJitter(OVERLOAD_DELAY_MS * 2 ** Math.min(earlier, 3));
    await sleep(Math.min(delayMs, limitMs - waitedMs()));
  } while (cluster.overloadRetries >= OVERLOAD_RETRIES_MAX && waitedMs() < limitMs);
}

async function attempt<T>(
  cluster: Cluster,
  exchange: Exchange,
  { method, path, query, body, idempotency, parse, unfinished, ...request }: Request<T>,
  silenceMs: number,
): Promise<T> {
  const headers = { ...request.headers };
  if (idempotency) {
    // The request may take as long as the attempt to arrive.
    const ageMs = idempotency.maybeApplied ? idempotency.ageMs() + silenceMs : 0;
    headers["idempotency-key"] = idempotency.text;
    headers["idempotency-key-age"] = String(Math.ceil(ageMs));
  }
  // A node that waits for a frozen leader must say so in time, or it would seem frozen itself.
  const timeout_ms = Math.min(Math.max(Math.floor(silenceMs * 0.8), 1), 60_000);
  const target = `${path}?${queryString({ ...query, timeout_ms })}`;
  const head = await exchange.send(cluster.fetch, target, { method, headers, body: body ?? null });
  const answer = await exchange.readAll();
  const result = exchange.decode(() => parse(answer, head));
  const error = unfinished?.(result);
  if (error) throw error;
  return result;
}

/** The error of a whole call, given that of its last attempt. */
function outcome(error: NoriKVError, idempotency?: IdempotencyKey): NoriKVError {
  if (!idempotency) return new NoriKVError(error.code, error.reason, "no", error.next);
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
