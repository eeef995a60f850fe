/**
 * The files of a store in memory.
 *
 * Invariant: they lie outside the engine's memory. All stores of a thread share that memory, it never
 * shrinks, and the engine cannot go on after it has run out.
 */

import { NoriError } from "../error.ts";
import type { File, Files, Reserve, Storage } from "./files.ts";

interface Content {
  /** Zeros follow after `size`. */
  bytes: Uint8Array;
  size: number;
}

/** Puts are refused once the files have `bytesMax` bytes. */
export function inMemory(bytesMax = BYTES_MAX): Storage {
  const files = new MemoryFiles();
  // Only puts ask for the reserve, so deletes and compactions always have room.
  const reserve: Reserve = {
    get isHeld() {
      return files.bytes < bytesMax;
    },
    take: () => Promise.reject(new NoriError("QUOTA", MEMORY_FULL)),
    release: () => Promise.resolve(),
  };
  return { files, reserve, isDurable: false };
}

class MemoryFiles implements Files {
  /** Of all files that have a name. */
  bytes = 0;
  readonly #named = new Map<string, Content>();

  list(): string[] {
    return [...this.#named.keys()];
  }

  create(name: string): File {
    if (this.#named.has(name)) throw failure("EEXIST", name);
    this.#named.set(name, { bytes: new Uint8Array(), size: 0 });
    return this.open(name);
  }

  open(name: string): File {
    const content = this.#find(name);
    const resize = (size: number) => {
      if (size > content.bytes.length) reallocate(content, Math.max(size, 2 * content.size));
      content.bytes.fill(0, size, content.size);
      if (this.#named.get(name) === content) this.bytes += size - content.size;
      content.size = size;
    };
    return {
      size: () => content.size,
      read(buffer, at) {
        const part = content.bytes.subarray(at, Math.min(at + buffer.length, content.size));
        buffer.set(part);
        return part.length;
      },
      write(bytes, at) {
        resize(Math.max(content.size, at + bytes.length));
        content.bytes.set(bytes, at);
      },
      truncate: resize,
      sync: () => trim(content),
      close: nothing,
    };
  }

  remove(name: string) {
    this.bytes -= this.#find(name).size;
    this.#named.delete(name);
  }

  readonly syncNames = nothing;
  readonly prepare = nothing;
  readonly verify = nothing;

  close() {
    this.#named.clear();
  }

  #find(name: string): Content {
    const content = this.#named.get(name);
    if (!content) throw failure("ENOENT", name);
    return content;
  }
}

function reallocate(content: Content, length: number) {
  try {
    const bytes = new Uint8Array(length);
    bytes.set(content.bytes.subarray(0, content.size));
    content.bytes = bytes;
  } catch {
    throw failure("ENOSPC", "the runtime is out of memory");
  }
}

/** A table does not grow after its sync. */
function trim(content: Content) {
  try {
    if (content.bytes.length > content.size) reallocate(content, content.size);
  } catch {
    // A failed sync would stop the store, and the larger buffer serves as well.
  }
}

const failure = (code: string, message: string) => Object.assign(new Error(message), { code });
const nothing = () => undefined;

const BYTES_MAX = 2 ** 31;
export const MEMORY_FULL =
  "the in-memory store is full, and nothing was written; delete some keys, or use a durable store";
