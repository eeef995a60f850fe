/**
 * A bound on open files: idle tables are closed, and opened again on demand.
 *
 * Invariant: a file is closed only while it has a name, and a sync has covered every write to it.
 * The system reports a lost write only to the descriptors that were open at that time.
 */

import { closeSync } from "node:fs";

/** The open files of all stores that may be closed, the least recently used first. */
const idle = new Set<Descriptor>();

export class Descriptor {
  #fd: number | undefined;
  #reopen: (() => number) | undefined;
  #isDirty = false;

  /** Without `reopen`, the file stays open. */
  constructor(fd: number, reopen: (() => number) | undefined) {
    this.#fd = fd;
    this.#reopen = reopen;
    this.use();
  }

  /** The number is valid until the next call to any descriptor. */
  use(): number {
    const fd = (this.#fd ??= this.#reopen?.());
    if (fd === undefined) throw new Error("the file is closed");
    idle.delete(this);
    if (this.#reopen && !this.#isDirty) idle.add(this);
    if (idle.size > IDLE_MAX) {
      const [oldest] = idle;
      if (oldest) oldest.#shut();
    }
    return fd;
  }

  /** As `use`. The file stays open until it is `synced`. */
  useToWrite(): number {
    this.#isDirty = true;
    return this.use();
  }

  synced() {
    this.#isDirty = false;
    this.use();
  }

  /** Keeps the file open from now on, since it is about to lose its name. */
  pin() {
    this.use();
    this.#reopen = undefined;
    idle.delete(this);
  }

  close() {
    this.#reopen = undefined;
    this.#shut();
  }

  #shut() {
    const fd = this.#fd;
    this.#fd = undefined;
    idle.delete(this);
    if (fd !== undefined) closeSync(fd);
  }
}

/** Node cannot ask for the process's limit, and most of that limit belongs to the host's sockets. */
const IDLE_MAX = 32;
