/** A store in one file: the names and the bytes of its files, as compressed JSON. */

import { readFileSync, writeFileSync } from "node:fs";
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";

/** The bytes are in base64. */
export type Saved = Record<string, string>;

export function save(path: string, files: Saved) {
  const params = { [constants.BROTLI_PARAM_QUALITY]: 7 };
  writeFileSync(path, brotliCompressSync(JSON.stringify(files), { params }));
}

export const load = (path: string) =>
  JSON.parse(brotliDecompressSync(readFileSync(path)).toString()) as Saved;
