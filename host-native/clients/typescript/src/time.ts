/** Clocks and delays. */

import { onAbort } from "./abort.ts";

/** Returns a function that tells the milliseconds since this call. It never tells too few. */
export function stopwatch(): () => number {
  const [monotonic, wall] = [performance.now(), Date.now()];
  // The monotonic clock may stop while the machine sleeps, and the wall clock may be set back.
  return () => Math.max(performance.now() - monotonic, Date.now() - wall);
}

/** Waits for `ms`, or until `signal` aborts. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const wake = () => {
      clearTimeout(timer);
      unsubscribe?.();
      resolve();
    };
    const timer = setTimeout(wake, signal?.aborted ? 0 : Math.max(ms, 0));
    const unsubscribe = signal && onAbort(signal, wake);
  });
}

/** A timer that does not keep the process alive. */
export function backgroundTimer(run: () => void, ms: number): ReturnType<typeof setTimeout> {
  const timer = setTimeout(run, Math.max(ms, 0));
  (timer as { unref?: () => void }).unref?.();
  return timer;
}

/** The delay after `failures` failures. */
export function backoffMs(failures: number): number {
  return withJitter(Math.min(10 * 2 ** failures, 250));
}

/** Keeps clients that failed together from retrying together. */
export function withJitter(ms: number): number {
  return ms * (0.5 + Math.random() / 2);
}
