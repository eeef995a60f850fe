/** Subscriptions to an `AbortSignal`. */

const subscribers = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Runs `callback` if `signal` aborts later, and returns a function that unsubscribes. All callbacks
 * of a signal share one listener, because Node warns of a leak above ten.
 */
export function onAbort(signal: AbortSignal, callback: () => void): () => void {
  const callbacks = subscribers.get(signal) ?? new Set();
  subscribers.set(signal, callbacks);
  if (callbacks.size === 0) signal.addEventListener("abort", notify);
  callbacks.add(callback);
  return () => {
    callbacks.delete(callback);
    if (callbacks.size === 0) signal.removeEventListener("abort", notify);
  };
}

function notify(this: AbortSignal): void {
  for (const callback of subscribers.get(this) ?? []) callback();
}
