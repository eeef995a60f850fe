/**
 * Files that are never written. They count against the quota, but take no space on the disk.
 *
 * A store that is written has a reserve of its own, until it is closed. All closed stores of the origin
 * share a smaller one. It lets any of them open and delete on a full quota.
 */

import { type Reserve, RESERVE_BYTES } from "../store/files.ts";
import { isNotFound } from "./marker.ts";
import { whenFree } from "./opfs.ts";

export class FileReserve implements Reserve {
  readonly #directory: FileSystemDirectoryHandle;
  isHeld = false;
  /** Whether this store has had its own reserve. Then it leaves the shared one to the others. */
  #wasHeld = false;
  /** The size of the shared reserve, while this store uses its room. */
  #borrowedBytes = 0;

  constructor(directory: FileSystemDirectoryHandle) {
    this.#directory = directory;
  }

  async take() {
    // Puts must not fill the room that the closed stores have lent.
    if (this.#borrowedBytes > 0) await this.#share(0);
    await grow(this.#directory, OWN, RESERVE_BYTES);
    this.isHeld = this.#wasHeld = true;
  }

  async release() {
    this.isHeld = false;
    if ((await remove(this.#directory, OWN)) > 0) this.#wasHeld = true;
    if (this.#wasHeld) return;
    const bytes = await remove(await navigator.storage.getDirectory(), SHARED);
    this.#borrowedBytes = Math.max(this.#borrowedBytes, bytes);
  }

  /** Trades this store's reserve for the shared one. Call it after the store's files are closed. */
  async close() {
    await remove(this.#directory, OWN);
    let storedBytes = 0;
    for await (const entry of this.#directory.values()) {
      if (entry.kind === "file") storedBytes += (await entry.getFile()).size;
      if (storedBytes > RESERVE_BYTES) break;
    }
    await this.#share(Math.min(SHARED_BYTES_MIN + 2 * storedBytes, RESERVE_BYTES));
  }

  async #share(bytes: number) {
    const root = await navigator.storage.getDirectory();
    await grow(root, SHARED, Math.max(bytes, this.#borrowedBytes));
    this.#borrowedBytes = 0;
  }
}

/** Removes the shared reserve once the origin has no store. */
export async function removeSharedReserve(root: FileSystemDirectoryHandle) {
  for await (const name of root.keys()) if (name.startsWith("norikv-")) return;
  await remove(root, SHARED);
}

async function grow(directory: FileSystemDirectoryHandle, name: string, bytes: number) {
  const file = await directory.getFileHandle(name, { create: true });
  const handle = await whenFree(() => file.createSyncAccessHandle());
  try {
    if (handle.getSize() < bytes) handle.truncate(bytes);
  } finally {
    handle.close();
  }
}

/** Returns the size that the file had. */
async function remove(directory: FileSystemDirectoryHandle, name: string): Promise<number> {
  try {
    const { size } = await (await directory.getFileHandle(name)).getFile();
    await whenFree(() => directory.removeEntry(name));
    return size;
  } catch (thrown) {
    if (isNotFound(thrown)) return 0;
    throw thrown;
  }
}

const OWN = "reserve";
const SHARED = "norikv.reserve";
/** Chromium takes at least 1 MiB for each file that grows: the log, a table and the manifests. */
const SHARED_BYTES_MIN = 6 << 20;
