/** Reduces the bounds of a range to a first key, and a key after the last. */

import { toBytes, type Writer } from "./codec.ts";
import type { Range } from "./options.ts";

export interface Span {
  readonly from: Uint8Array;
  readonly to: Uint8Array | undefined;
}

export function spanOf({ prefix, gt, gte, lt, lte }: Range): Span {
  // A copy, since a scan sends its bounds again for each page.
  const bytes = (bound: unknown) =>
    bound === undefined ? undefined : toBytes(bound, "a bound").slice();
  const [start, above, last] = [bytes(prefix), bytes(gt), bytes(lte)];
  const lower = [start, bytes(gte), above && afterKey(above)];
  const upper = [start && afterPrefix(start), bytes(lt), last && afterKey(last)];
  const from = sorted(lower).at(-1) ?? new Uint8Array();
  const to = sorted(upper).at(0);
  return { from, to: to && compare(to, from) < 0 ? from : to };
}

export function writeSpan(writer: Writer, { from, to }: Span): Writer {
  return writer.data(from, "a bound").optionalData(to, "a bound");
}

/** The lowest key above `key`. */
export function successor(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

export function compare(a: Uint8Array, b: Uint8Array): number {
  const at = a.findIndex((byte, index) => byte !== b[index]);
  return at < 0 ? a.length - b.length : (a[at] ?? 0) - (b[at] ?? -1);
}

/** As `successor`, but no longer than a key may be. */
function afterKey(key: Uint8Array): Uint8Array {
  return (key.length === KEY_BYTES_MAX ? afterPrefix(key) : undefined) ?? successor(key);
}

/** The lowest key above all that begin with `prefix`, if there is one. */
function afterPrefix(prefix: Uint8Array): Uint8Array | undefined {
  const last = prefix.findLastIndex((byte) => byte < 255);
  if (last < 0) return undefined;
  return prefix.subarray(0, last + 1).map((byte, at) => (at === last ? byte + 1 : byte));
}

const sorted = (keys: (Uint8Array | undefined)[]) =>
  keys.filter((key) => key !== undefined).sort(compare);

const KEY_BYTES_MAX = 65_533;
