/** Removes a store from the origin private file system. It needs no worker, and no quota. */

import { checkDestroy } from "../api/options.ts";
import { NoriError, onlyInMemory, toError } from "../error.ts";
import { Group } from "./group.ts";
import { isNotFound } from "./marker.ts";
import { whenFree } from "./opfs.ts";
import { removeSharedReserve } from "./reserve.ts";

/**
 * Removes the store `name`, if there is one. Files that are not the store's stay. Fails with
 * `LOCKED` while the store is open anywhere.
 */
export async function destroy(name: string): Promise<void> {
  const group = new Group(checkDestroy(name, arguments.length));
  const { navigator } = globalThis as { navigator?: Partial<Navigator> };
  if (!navigator?.locks || !navigator.storage || !("getDirectory" in navigator.storage))
    throw onlyInMemory("this runtime has no durable stores to remove");
  // The locks of a store that was just closed end a moment after its worker.
  const signal = AbortSignal.timeout(LEAVING_MS);
  try {
    await group.whenUnused(signal, () => remove(group.name));
  } catch (thrown) {
    const isOpen = signal.aborted && thrown === signal.reason;
    if (!isOpen) throw toError(thrown);
    throw new NoriError("LOCKED", `the store ${name} is open; close it in every tab first`);
  }
}

async function remove(name: string) {
  const root = await navigator.storage.getDirectory();
  const directory = await root.getDirectoryHandle(name).catch((thrown: unknown) => {
    if (!isNotFound(thrown)) throw thrown;
  });
  if (!directory) return;
  const entries = [];
  for await (const entry of directory.values()) entries.push(entry);
  const own = entries.filter((entry) => entry.kind === "file" && OWN_FILE.test(entry.name));
  // A tab that closes meanwhile cannot cut a single call short.
  if (own.length === entries.length)
    await whenFree(() => root.removeEntry(name, { recursive: true }));
  else for (const entry of own) await whenFree(() => directory.removeEntry(entry.name));
  await removeSharedReserve(root);
}

const OWN_FILE = /^(\d+|reserve|id-[\da-f-]{36})$/;
const LEAVING_MS = 2_000;
