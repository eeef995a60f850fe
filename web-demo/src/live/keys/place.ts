/** Where the visitor is in the tree of keys, and the address of such a place. */

import { decode, encode, fromPercent, startsWith, toPercent } from "./bytes";
import type { Bytes } from "./client";

export interface Place {
  prefix: Bytes;
  /** What ends a folder's name. Empty for a flat list. */
  delimiter: string;
  key: Bytes | undefined;
}

export const DELIMITERS = [":", "/", ".", ""];

/** Longer than any key. It bounds the work that an address can cause. */
const BYTES_MAX = 1025;

/** The place that the address names. `roots` are the token's prefixes. */
export function here(roots: Bytes[]): Place {
  const read = (name: string) => {
    const text = new RegExp(`[?&]${name}=([^&]*)`).exec(location.hash)?.[1];
    return text === undefined ? undefined : fromPercent(text).slice(0, BYTES_MAX);
  };
  const [first] = roots;
  const by = read("by");
  const ending = DELIMITERS.find((own) => own && first?.at(-1) === own.charCodeAt(0));
  return {
    prefix: read("prefix") ?? (first && roots.length === 1 ? first : encode("")),
    delimiter: DELIMITERS.find((own) => by && own === decode(by)) ?? ending ?? ":",
    key: read("key"),
  };
}

export const addressOf = ({ prefix, delimiter, key }: Place) =>
  `#keys?prefix=${toPercent(prefix)}&by=${delimiter}${key ? `&key=${toPercent(key)}` : ""}`;

/** The token's prefix that `prefix` lies in. `undefined` if the token may not list it. */
export const rootOf = (prefix: Bytes, roots: Bytes[]) =>
  roots.length === 0 ? encode("") : roots.find((root) => startsWith(prefix, root));

/** The lengths of the folders that hold a place, from its root on, and the text after the last one. */
export function split({ prefix, delimiter }: Place, root: Bytes) {
  const ends = [root.length];
  for (let at = root.length; at < prefix.length; at++)
    if (prefix[at] === delimiter.charCodeAt(0)) ends.push(at + 1);
  const rest = decode(prefix.subarray(ends.at(-1)));
  // A field of text cannot hold these.
  if (rest === undefined || /[\r\n]/.test(rest))
    return { ends: [...ends, prefix.length], rest: "" };
  return { ends, rest };
}
