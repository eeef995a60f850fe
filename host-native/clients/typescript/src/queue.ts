/** Bounds the calls in progress. Each takes a connection, and a burst of handshakes would time out. */

import { onAbort } from "./abort.ts";
import { DELAY_MS_MAX } from "./arguments.ts";

const CONCURRENT_CALLS_MAX = 32;

interface Waiter {
  /** Absent once the waiter has given up. */
  admit?: (() => void) | undefined;
}

export class Queue {
  #free = CONCURRENT_CALLS_MAX;
  // Two stacks, since `shift` copies a long array.
  readonly #arrived: Waiter[] = [];
  #due: Waiter[] = [];

  get isIdle(): boolean {
    return this.#free === CONCURRENT_CALLS_MAX;
  }

  /** Takes a slot if one is free. */
  tryEnter(): boolean {
    if (this.#free === 0) return false;
    this.#free--;
    return true;
  }

  /** Waits for a slot. Returns false if `signal` aborts or `timeoutMs` passes first. */
  async enter(signal?: AbortSignal, timeoutMs = Infinity): Promise<boolean> {
    if (signal?.aborted) return false;
    if (this.tryEnter()) return true;
    return new Promise((resolve) => {
      const settle = (isAdmitted: boolean) => {
        waiter.admit = undefined;
        unsubscribe?.();
        clearTimeout(timer);
        resolve(isAdmitted);
      };
      const waiter: Waiter = { admit: () => settle(true) };
      const unsubscribe = signal && onAbort(signal, () => settle(false));
      const timer =
        timeoutMs > DELAY_MS_MAX ? undefined : setTimeout(() => settle(false), timeoutMs);
      this.#arrived.push(waiter);
    });
  }

  /** Passes the caller's slot on. */
  leave(): void {
    while (this.#due.length + this.#arrived.length > 0) {
      if (this.#due.length === 0) this.#due = this.#arrived.splice(0).reverse();
      const admit = this.#due.pop()?.admit;
      if (admit) {
        admit();
        return;
      }
    }
    this.#free++;
  }
}
