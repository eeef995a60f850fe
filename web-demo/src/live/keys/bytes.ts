/** Keys and values are bytes. These conversions lose none. */

import { concat, hex, latin1, type Bytes } from "./client";

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export const encode = (text: string): Bytes => encoder.encode(text);

/** `undefined` if `bytes` are not UTF-8. */
export function decode(bytes: Uint8Array) {
  try {
    return decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

export const startsWith = (bytes: Uint8Array, prefix: Uint8Array) =>
  prefix.every((byte, at) => bytes[at] === byte);

export const equal = (a: Uint8Array, b: Uint8Array) => a.length === b.length && startsWith(a, b);

export const toPercent = (bytes: Uint8Array) =>
  latin1(bytes).replace(/[^\w.~:/-]/g, (char) => `%${hex(char.charCodeAt(0))}`);

export const fromPercent = (text: string) =>
  concat(
    text
      .split(/%([\da-f]{2})/i)
      .map((part, nth) => (nth % 2 ? Uint8Array.of(parseInt(part, 16)) : encode(part))),
  );
