/**
 * Locks, by the protocol of every NoriKV client: a put if absent with a TTL takes the lock, a put if
 * unchanged renews it, and a delete if unchanged releases it.
 *
 * **Invariant: a client considers a lock lost before it expires in the cluster.** The cluster starts
 * the TTL when it receives a write. The client starts it before the write's first attempt.
 */

import { onAbort } from "./abort.ts";
import { type Bytes, DELAY_MS_MAX, type Data, type Version } from "./arguments.ts";
import { bytes, only, optionalBytes, whole } from "./arguments.ts";
import { IdempotencyKey, call, retry } from "./call.ts";
import type { Cluster } from "./cluster.ts";
import { NoriKVError, hasCode, isTransient, unless } from "./error.ts";
import * as keys from "./keys.ts";
import { signalOf } from "./options.ts";
import { backgroundTimer, backoffMs, sleep, stopwatch } from "./time.ts";
import { CLEANUP_MS, Turn, type Waiter, inLocalOrder } from "./turn.ts";
import { pages } from "./watch.ts";

export interface LockOptions {
  /** How long the lock outlives a holder that fails: 10,000 by default. */
  ttlMs?: number | undefined;
  /** How long to wait for another holder. By default there is no limit. */
  waitMs?: number | undefined;
  /** The key's value while the lock is held. It tells others who the holder is. */
  owner?: Data | undefined;
  /** Cancels the wait. It has no effect once the lock is held. */
  signal?: AbortSignal | undefined;
}

/** A lock that renews itself. It does not keep the process alive. */
export interface Lock {
  /** The fencing token. Each later holder has a higher one, by `compareVersions`. */
  readonly token: Version;
  /** Aborts with the error `lock_lost` if the lock was removed, or not renewed in time. */
  readonly signal: AbortSignal;
  /** Fails with `lock_lost` unless the lock was held until now. After any other error it expires. */
  release(): Promise<void>;
}

interface Claim extends Waiter {
  owner: Bytes;
}

/** The longest time between a waiter's reads. Its watch may stall or be forbidden. */
const READ_INTERVAL_MS = 1_000;

/** Each watch takes a connection. Further waiters only read until one is free. */
const WATCHES_MAX = 32;

const REMOVED = "the lock has expired, or another client removed it";

export async function lock(cluster: Cluster, key: Data, options: LockOptions) {
  only("lock", options, ["ttlMs", "waitMs", "owner", "signal"]);
  const ttlMs = whole("ttlMs", options.ttlMs, 1, DELAY_MS_MAX) ?? 10_000;
  const waitMs = whole("waitMs", options.waitMs, 0) ?? Infinity;
  const elapsedMs = stopwatch();
  const claim: Claim = {
    cluster,
    key: bytes("key", key),
    owner: optionalBytes("owner", options.owner) ?? bytes("owner", "norikv-client"),
    ttlMs,
    // A request must get past a frozen node well within the TTL.
    attemptTimeoutMs: Math.min(Math.max(ttlMs / 9, 500), cluster.attemptTimeoutMs),
    signal: signalOf(options),
    leftMs: () => waitMs - elapsedMs(),
  };
  const turn = new Turn(claim);
  let held: Lock | undefined;
  try {
    held = await inLocalOrder(claim, () => acquire(claim, turn));
    return held;
  } finally {
    // A holder keeps its turn, so the next waiter sleeps until the release.
    if (!held) await turn.leave();
  }
}

async function acquire(claim: Claim, turn: Turn): Promise<Lock | undefined> {
  const { signal, leftMs } = claim;
  // A wrong endpoint must not make the caller wait forever.
  let mayWait = leftMs() < Infinity;
  let wasLate = false;
  let unanswered: IdempotencyKey | undefined;
  for (let failures = 0; ;) {
    try {
      // The put follows even if the wait ends first: the lock may be free behind a dead waiter.
      if (!unanswered) await turn.wait();
      // A new key would wait for the lock that an unanswered attempt has taken.
      const idempotency = (unanswered ??= new IdempotencyKey());
      const version = await take(claim, idempotency);
      [unanswered, mayWait, failures] = [undefined, true, 0];
      if (!version) {
        if (await waitUntilFree(claim, turn)) continue;
        signal?.throwIfAborted();
        return undefined;
      }
      if (idempotency.ageMs() < claim.ttlMs) return hold(claim, turn, version, idempotency);
      await remove(claim, version, signal);
      // An outage may outlast the TTL once. If it does so twice, the TTL is too short.
      if (wasLate) throw lost("the lock expired twice while it was being acquired");
      wasLate = true;
    } catch (error) {
      if (signal?.aborted && unanswered?.maybeApplied) await undo(claim, unanswered);
      signal?.throwIfAborted();
      const isForgotten = hasCode(error, "idempotency_expired");
      mayWait ||= turn.hasResponse || !hasCode(error, "unreachable");
      if (!mayWait || !(isTransient(error) || isForgotten) || leftMs() <= 0) throw error;
      if (isForgotten || !unanswered?.maybeApplied) unanswered = undefined;
      await sleep(backoffMs(failures++), signal);
    }
  }
}

/** Frees the lock that a cancelled put may have taken. Repeating the put reveals its version. */
async function undo(claim: Claim, idempotency: IdempotencyKey): Promise<void> {
  const { cluster, key } = claim;
  try {
    const put = putIf(claim, { ifAbsent: true }, idempotency);
    const ifVersion = await retry(cluster, put, CLEANUP_MS, CLEANUP_MS / 2);
    await retry(cluster, keys.remove(key, { ifVersion }), CLEANUP_MS, CLEANUP_MS / 2);
  } catch {
    // Another client holds the lock, or it expires after its TTL.
  }
}

/** Returns whether to try the put again. Reads decide; the watch only shortens their interval. */
async function waitUntilFree(claim: Claim, turn: Turn): Promise<boolean> {
  const { cluster, key, signal, leftMs } = claim;
  const intervalMs = Math.min(READ_INTERVAL_MS, claim.ttlMs / 3);
  const stop = new AbortController();
  let hint = new AbortController();
  let watch: Promise<void> | undefined;
  const unsubscribe = signal && onAbort(signal, () => hint.abort());
  try {
    while (leftMs() > 0) {
      if (cluster.lockWatches < WATCHES_MAX)
        watch ??= watchRemovals(claim, stop.signal, () => hint.abort()).catch(() => undefined);
      // This renews the turn, or waits for it again after a leader change.
      await turn.wait();
      if (leftMs() <= 0) return true;
      hint = new AbortController();
      const read = call(cluster, keys.get(key, { signal }), { queue: cluster.lockQueue, leftMs });
      const held = await unless("not_found", read);
      if (!held) return true;
      await sleep(Math.min(held.ttlMs + 10, intervalMs, leftMs()), hint.signal);
    }
    return false;
  } catch (error) {
    if (isTransient(error)) return leftMs() > 0;
    throw error;
  } finally {
    unsubscribe?.();
    stop.abort();
  }
}

/** Calls `onHint` whenever the key may have gone. */
async function watchRemovals({ cluster, key }: Claim, stop: AbortSignal, onHint: () => void) {
  cluster.lockWatches++;
  try {
    let hasBegun = false;
    for await (const page of pages(cluster, { prefix: key, cursor: "", expiries: false }, stop)) {
      const isRemoved = page.events.some((it) => !it.value && it.key.length === key.length);
      // The key may have gone between the first read and the start of the watch.
      if (isRemoved || !hasBegun) onHint();
      hasBegun = true;
    }
  } finally {
    cluster.lockWatches--;
  }
}

/** Renews the lock that the write `taken` has stored. */
function hold(claim: Claim, turn: Turn, token: Version, taken: IdempotencyKey): Lock {
  const loss = new AbortController();
  let [version, ageMs] = [token, taken.ageMs];
  let timers: ReturnType<typeof setTimeout>[] = [];
  let renewal: Promise<void> | undefined;
  let release: Promise<void> | undefined;
  const leftMs = () => claim.ttlMs - ageMs();
  const isHeld = () => !release && !loss.signal.aborted;

  function lose(reason = "the lock was not renewed in time"): void {
    timers.forEach(clearTimeout);
    if (isHeld()) loss.abort(lost(reason));
  }

  function schedule(): void {
    timers.forEach(clearTimeout);
    if (!isHeld()) return;
    timers = [
      backgroundTimer(() => void (renewal = renew()), leftMs() - (claim.ttlMs * 2) / 3),
      backgroundTimer(() => lose(), leftMs()),
    ];
  }

  async function renew(): Promise<void> {
    // A retry may get the answer of the first attempt, so the TTL counts from that.
    const idempotency = new IdempotencyKey();
    for (let failures = 0; isHeld() && leftMs() > 0; failures++) {
      try {
        const renewed = await extend(claim, version, idempotency, leftMs());
        if (renewed) [version, ageMs] = [renewed, idempotency.ageMs];
        else lose(REMOVED);
        schedule();
        return;
      } catch {
        await sleep(backoffMs(failures));
      }
    }
  }

  schedule();
  return {
    token,
    get signal() {
      // No timer runs while the caller blocks the event loop.
      if (leftMs() <= 0) lose();
      return loss.signal;
    },
    release() {
      if (leftMs() <= 0) lose();
      timers.forEach(clearTimeout);
      return (release ??= (async () => {
        // A renewal under way changes the version.
        await renewal;
        try {
          if (!loss.signal.aborted && !(await remove(claim, version))) loss.abort(lost(REMOVED));
        } finally {
          await turn.leave();
        }
        if (loss.signal.aborted) throw loss.signal.reason;
      })());
    },
  };
}

/** Returns `undefined` if the lock is held. */
function take(claim: Claim, idempotency: IdempotencyKey): Promise<Version | undefined> {
  const { cluster, attemptTimeoutMs, signal } = claim;
  const put = { ...putIf(claim, { ifAbsent: true }, idempotency), signal };
  const limits = { queue: cluster.lockQueue, attemptTimeoutMs };
  return unless("precondition_failed", call(cluster, put, limits));
}

/** Returns `undefined` if the lock has changed. It does not queue, since the lock could expire. */
function extend(claim: Claim, ifVersion: Version, idempotency: IdempotencyKey, leftMs: number) {
  const { cluster } = claim;
  const put = putIf(claim, { ifVersion }, idempotency);
  const timeoutMs = Math.min(cluster.timeoutMs, leftMs);
  return unless("precondition_failed", retry(cluster, put, timeoutMs, claim.attemptTimeoutMs));
}

function putIf(
  { key, owner, ttlMs }: Claim,
  condition: { ifAbsent: true } | { ifVersion: Version },
  idempotency: IdempotencyKey,
) {
  return { ...keys.put(key, owner, { ...condition, ttlMs }), idempotency };
}

function remove({ cluster, key }: Claim, ifVersion: Version, signal?: AbortSignal) {
  return unless("precondition_failed", retry(cluster, keys.remove(key, { ifVersion, signal })));
}

function lost(reason: string): NoriKVError {
  const next = "stop the work that it protects and check it, or use a longer ttlMs";
  return new NoriKVError("lock_lost", reason, "unknown", next);
}
