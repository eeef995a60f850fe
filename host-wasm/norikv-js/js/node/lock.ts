/**
 * Takes the locks that the native crate takes: `flock` on the directory, and on its file `lock`.
 *
 * The lock belongs to an open file, so the system ends it with the process, even after `kill -9`.
 */

import { spawnSync } from "node:child_process";
import { closeSync, constants, openSync } from "node:fs";

import { NoriError } from "../error.ts";

export type Unlock = () => void;

declare const Deno:
  | {
      openSync(
        path: string,
        options: object,
      ): { tryLockSync(exclusive: true): boolean; close(): void };
    }
  | undefined;

/** Returns `undefined` if the file is locked already. */
export const tryLockFile = (path: string) => tryLock(path, true);

/** As `tryLockFile`. Nobody can remove this lock without the store. */
export function tryLockDirectory(path: string): Unlock | undefined {
  // Windows and NFS cannot lock a directory. The file's lock is the only one there.
  const nothing = () => undefined;
  try {
    return process.platform === "win32" ? nothing : tryLock(path, false);
  } catch (thrown) {
    // The helper did not run, so this says nothing about the file system.
    if (thrown instanceof NoriError && thrown.code === "IO") throw thrown;
    return nothing;
  }
}

function tryLock(path: string, isFile: boolean): Unlock | undefined {
  if (typeof Deno !== "undefined") {
    const file = Deno.openSync(path, { read: true, write: isFile, create: isFile });
    if (file.tryLockSync(true)) return () => file.close();
    file.close();
    return undefined;
  }
  const access = isFile ? constants.O_RDWR | constants.O_CREAT : constants.O_RDONLY;
  const flags = LOCKING_FLAGS[process.platform];
  return flags === undefined ? lockByHelper(path, access) : lockByOpening(path, access | flags);
}

/** Node has no `flock`. A child locks the open file that it inherits, and the lock outlives it. */
function lockByHelper(path: string, flags: number): Unlock | undefined {
  const fd = openSync(path, flags);
  const { status, signal, error, stderr } = spawnSync("flock", ["-xn", "3"], {
    stdio: ["ignore", "ignore", "pipe", fd],
  });
  if (status === 0) return () => closeSync(fd);
  closeSync(fd);
  if (status === 1 && stderr.length === 0) return undefined;
  const isMissing = ["ENOENT", "EACCES"].some(
    (code) => error && "code" in error && error.code === code,
  );
  if (status === null && !isMissing) {
    const why = `cannot run the program flock to lock ${path}: ${error?.message ?? signal}`;
    throw new NoriError("IO", why, { cause: error });
  }
  const why = error ? `${error.message}; install util-linux` : stderr.toString().trim();
  throw new NoriError("UNSUPPORTED", `the program flock cannot lock ${path}: ${why}`);
}

function lockByOpening(path: string, flags: number): Unlock | undefined {
  try {
    const fd = openSync(path, flags);
    return () => closeSync(fd);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "EAGAIN" || code === "EBUSY") return undefined;
    throw error;
  }
}

/** `O_EXLOCK`, which Node passes on but does not name. */
const LOCKING_FLAGS: Partial<Record<NodeJS.Platform, number>> = {
  darwin: 0x20 | constants.O_NONBLOCK,
  win32: 0x1000_0000,
};
