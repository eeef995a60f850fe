/**
 * Keeps the snapshot of an open scan pinned, and releases it when the scan ends early. Both are best
 * effort: the nodes drop a pin after a minute, and only a page tells that it is gone.
 *
 * **Invariant: a pin refers to its iterator only weakly**, so an abandoned one can be collected.
 */

import type { Cluster } from "./cluster.ts";
import { NoriKVError } from "./error.ts";
import { Exchange } from "./exchange.ts";
import { backgroundTimer } from "./time.ts";
import { queryString } from "./wire.ts";

const RENEWAL_INTERVAL_MS = 10_000;
/** A pending request keeps the process alive, and a release is often its last. */
const RELEASE_TIMEOUT_MS = 500;

export class Pin {
  #iterator: WeakRef<object> | undefined;
  #signal: WeakRef<AbortSignal> | undefined;
  /** It names the snapshot. `undefined` while there is nothing to renew or release. */
  #cursor: string | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #renewal: AbortController | undefined;

  constructor(private readonly cluster: Cluster) {}

  /** Makes the renewals end once `iterator` is collected, or `signal` aborts. */
  attach(iterator: object, signal?: AbortSignal): void {
    this.#iterator = new WeakRef(iterator);
    // A listener of the signal may refer to the iterator, which in turn keeps the signal.
    this.#signal = signal && new WeakRef(signal);
  }

  /** Renews the snapshot of `cursor`, which a request has just used. */
  keep(cursor: string): void {
    this.#cursor = cursor;
    clearTimeout(this.#timer);
    this.#timer = backgroundTimer(() => this.#renew(cursor), RENEWAL_INTERVAL_MS);
  }

  /** Stops the renewals of a snapshot that is lost, or that was read to its end. */
  forget(): void {
    this.#cursor = undefined;
    clearTimeout(this.#timer);
    this.#renewal?.abort();
  }

  release(): void {
    const cursor = this.#cursor;
    this.forget();
    if (cursor !== undefined) void this.#send("DELETE", cursor, RELEASE_TIMEOUT_MS);
  }

  #renew(cursor: string): void {
    if (!this.#iterator?.deref() || this.#signal?.deref()?.aborted) {
      this.release();
      return;
    }
    this.keep(cursor);
    this.#renewal?.abort();
    this.#renewal = new AbortController();
    const timeoutMs = Math.min(this.cluster.attemptTimeoutMs, RENEWAL_INTERVAL_MS / 2);
    void this.#send("PUT", cursor, timeoutMs, this.#renewal.signal);
  }

  async #send(method: string, cursor: string, timeoutMs: number, signal?: AbortSignal) {
    const origin = this.cluster.pick();
    const request = {
      method,
      path: `/snapshot?${queryString({ cursor })}`,
      headers: {},
      body: null,
    };
    try {
      await new Exchange(origin, () => timeoutMs, signal).request(this.cluster.send, request, 202);
    } catch (error) {
      // The next renewal goes to another node. A release has too little time to judge one.
      const hasFailed = method === "PUT" && !signal?.aborted && error instanceof NoriKVError;
      if (hasFailed) this.cluster.failed(origin, error);
    }
  }
}
