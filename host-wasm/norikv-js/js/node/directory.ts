/** A store in a directory, with the files and the lock of the native crate. */

import * as fs from "node:fs";
import { dirname, join, resolve } from "node:path";

import { NoriError } from "../error.ts";
import type { File, Files } from "../store/files.ts";
import { tryLock } from "./lock.ts";

export class Directory implements Files {
  readonly path: string;
  writtenBytes = 0;
  readonly #unlock: () => void;

  constructor(path: string) {
    this.path = resolve(path);
    createDurably(this.path);
    const unlock = tryLock(join(this.path, "lock"));
    const why = `${this.path} is open already, in this process or in another one`;
    if (!unlock) throw new NoriError("LOCKED", why);
    this.#unlock = unlock;
  }

  list(): string[] {
    return fs.readdirSync(this.path);
  }

  create(name: string): File {
    return fileOf(this, fs.openSync(join(this.path, name), "wx+"));
  }

  open(name: string): File {
    return fileOf(this, fs.openSync(join(this.path, name), "r+"));
  }

  remove(name: string) {
    fs.unlinkSync(join(this.path, name));
  }

  syncNames() {
    syncDirectory(this.path);
  }

  close() {
    this.#unlock();
  }
}

const fileOf = (directory: Directory, fd: number): File => ({
  size: () => fs.fstatSync(fd).size,
  read(buffer, at) {
    let done = 0;
    for (let count = 1; count > 0 && done < buffer.length; done += count)
      count = fs.readSync(fd, buffer, done, buffer.length - done, at + done);
    return done;
  },
  write(bytes, at) {
    directory.writtenBytes += bytes.length;
    for (let done = 0; done < bytes.length;)
      done += fs.writeSync(fd, bytes, done, bytes.length - done, at + done);
  },
  truncate: (size) => fs.ftruncateSync(fd, size),
  sync: () => fs.fdatasyncSync(fd),
  close: () => fs.closeSync(fd),
});

function createDurably(path: string) {
  const first = fs.mkdirSync(path, { recursive: true });
  if (first === undefined) return;
  for (let made = path; made.length >= first.length; made = dirname(made))
    syncDirectory(dirname(made));
}

function syncDirectory(path: string) {
  // Windows syncs a directory only if it is open for writing.
  const fd = fs.openSync(path, process.platform === "win32" ? "r+" : "r");
  try {
    fs.fsyncSync(fd);
  } finally {
    fs.closeSync(fd);
  }
}
