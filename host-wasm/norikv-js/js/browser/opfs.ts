/** The store's directory in the origin private file system. */

import { NoriError, onlyInMemory, toError } from "../error.ts";
import { cleared, isNotFound } from "./marker.ts";

export async function openDirectory(
  name: string,
  create: boolean,
): Promise<FileSystemDirectoryHandle> {
  const root = await navigator.storage.getDirectory().catch((thrown: unknown) => {
    throw onlyInMemory(`this window is not allowed to store files (${toError(thrown).message})`);
  });
  if (!("createSyncAccessHandle" in FileSystemFileHandle.prototype))
    throw onlyInMemory(
      "a durable store needs synchronous access to files, which this browser lacks",
    );
  return root.getDirectoryHandle(name, { create }).catch((thrown: unknown) => {
    throw !create && isNotFound(thrown) ? cleared() : thrown;
  });
}

/** The browser may free a dead worker's lock before its files, so this waits for them. */
export async function whenFree<T>(use: () => Promise<T>): Promise<T> {
  for (let waitedMs = 0; ; waitedMs += PAUSE_MS) {
    try {
      return await use();
    } catch (thrown) {
      if (!(thrown instanceof DOMException) || thrown.name !== "NoModificationAllowedError")
        throw thrown;
      if (waitedMs >= TIMEOUT_MS)
        throw new NoriError("LOCKED", "another script has one of the store's files open");
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }
}

const PAUSE_MS = 10;
const TIMEOUT_MS = 30_000;
