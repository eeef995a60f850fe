/** A file that holds disk space for deletes and compactions. It grows with the store. */

import { randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { join } from "node:path";

import { type Reserve, RESERVE_BYTES } from "../store/files.ts";
import type { Directory } from "./directory.ts";
import { RESERVE } from "./names.ts";

export class DiskReserve implements Reserve {
  readonly #directory: Directory;
  readonly #path: string;
  /** The reserve is large enough until the directory has written this many bytes. */
  #until = 0;

  constructor(directory: Directory) {
    this.#directory = directory;
    this.#path = join(directory.path, RESERVE);
  }

  get isHeld(): boolean {
    return this.#directory.writtenBytes < this.#until;
  }

  take(): Promise<void> {
    this.#directory.verify();
    const size = (path: string) => fs.statSync(path, { throwIfNoEntry: false })?.size ?? 0;
    const others = this.#directory.list().filter((name) => name !== RESERVE);
    const stored = others.reduce((sum, name) => sum + size(join(this.#directory.path, name)), 0);
    const wanted = Math.min(2 * stored + CHUNK_BYTES, RESERVE_BYTES);
    // A file system that compresses would not store zeros.
    for (let bytes = size(this.#path); bytes < wanted; bytes += CHUNK_BYTES)
      fs.appendFileSync(this.#path, randomBytes(CHUNK_BYTES));
    this.#until = wanted < RESERVE_BYTES ? this.#directory.writtenBytes + wanted / 2 : Infinity;
    return Promise.resolve();
  }

  release(): Promise<void> {
    this.#directory.verify();
    this.#until = 0;
    fs.rmSync(this.#path, { force: true });
    return Promise.resolve();
  }
}

const CHUNK_BYTES = 256 << 10;
