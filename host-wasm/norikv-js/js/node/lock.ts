/**
 * Takes the lock that the native crate takes: `flock` on the file `lock`.
 *
 * The lock belongs to an open file, so the system ends it with the process, even after `kill -9`.
 */

import { spawnSync } from "node:child_process";
import { closeSync, constants, openSync } from "node:fs";

import { NoriError } from "../error.ts";

type Unlock = () => void;

declare const Deno:
  | {
      openSync(
        path: string,
        options: object,
      ): { tryLockSync(exclusive: true): boolean; close(): void };
    }
  | undefined;

/** Returns `undefined` if the file is locked already. */
export function tryLock(path: string): Unlock | undefined {
  if (typeof Deno !== "undefined") {
    const file = Deno.openSync(path, { read: true, write: true, create: true });
    if (file.tryLockSync(true)) return () => file.close();
    file.close();
    return undefined;
  }
  const flags = LOCKING_FLAGS[process.platform];
  return flags === undefined ? lockByHelper(path) : lockByOpening(path, flags);
}

/** Node has no `flock`. A child locks the open file that it inherits, and the lock outlives it. */
function lockByHelper(path: string): Unlock | undefined {
  const fd = openSync(path, READ_WRITE);
  const { status, error, stderr } = spawnSync("flock", ["-xn", "3"], {
    stdio: ["ignore", "ignore", "pipe", fd],
  });
  if (status === 0) return () => closeSync(fd);
  closeSync(fd);
  if (status === 1 && stderr.length === 0) return undefined;
  const why = error ? `${error.message}; install util-linux or BusyBox` : stderr.toString().trim();
  throw new NoriError("UNSUPPORTED", `the program flock cannot lock ${path}: ${why}`);
}

function lockByOpening(path: string, flags: number): Unlock | undefined {
  try {
    const fd = openSync(path, READ_WRITE | flags);
    return () => closeSync(fd);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "EAGAIN" || code === "EBUSY") return undefined;
    throw error;
  }
}

const READ_WRITE = constants.O_RDWR | constants.O_CREAT;
/** `O_EXLOCK`, which Node passes on but does not name. */
const LOCKING_FLAGS: Partial<Record<NodeJS.Platform, number>> = {
  darwin: 0x20 | constants.O_NONBLOCK,
  win32: 0x1000_0000,
};
