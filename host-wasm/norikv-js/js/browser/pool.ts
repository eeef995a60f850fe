/**
 * The engine's files in the origin private file system. `docs/formats/browser.md` has the bytes.
 *
 * The browser opens a file only asynchronously, and the engine cannot wait. So some empty files are
 * kept open, and each file has the engine's name for it in a header.
 *
 * Invariants: a file gets a new name only after it is durably empty. A handle is closed only after
 * the files were found to exist: once the site's data is cleared, Chromium never returns from `close`.
 */

import type { File, Files } from "../store/files.ts";
import type { Marker } from "./marker.ts";
import { whenFree } from "./opfs.ts";

interface Slot {
  readonly entry: FileSystemFileHandle;
  readonly handle: FileSystemSyncAccessHandle;
  /** The engine's open files, and its name. */
  references: number;
}

export class Pool implements Files {
  readonly #directory: FileSystemDirectoryHandle;
  readonly #marker: Marker;
  readonly #open = new Set<Slot>();
  readonly #named = new Map<string, Slot>();
  /** Slots whose header may not be durable. */
  readonly #unsynced = new Set<Slot>();
  readonly #spare: Slot[] = [];
  /** Empty files. Chromium gives their quota back only when they are closed. */
  readonly #emptied: Slot[] = [];
  readonly #closed: FileSystemFileHandle[] = [];
  #spareMin = 4;
  #nextNumber = 0;

  private constructor(directory: FileSystemDirectoryHandle, marker: Marker) {
    this.#directory = directory;
    this.#marker = marker;
  }

  static async open(directory: FileSystemDirectoryHandle, marker: Marker): Promise<Pool> {
    const pool = new Pool(directory, marker);
    const entries = [];
    for await (const entry of directory.values())
      if (entry.kind === "file" && /^\d+$/.test(entry.name)) entries.push(entry);
    try {
      await all(entries.map(async (entry) => pool.#adopt(await pool.#openSlot(entry))));
      return pool;
    } catch (thrown) {
      pool.close();
      throw thrown;
    }
  }

  async prepare() {
    const isPrepared = this.#emptied.length === 0 && this.#spare.length >= this.#spareMin;
    if (isPrepared && !this.#marker.isGone) return;
    await this.verify();
    for (const slot of this.#emptied.splice(0)) {
      slot.handle.close();
      this.#open.delete(slot);
      this.#closed.push(slot.entry);
    }
    const add = async () => {
      const name = String(this.#nextNumber++);
      const entry = this.#closed.pop() ?? this.#directory.getFileHandle(name, { create: true });
      this.#spare.push(await this.#openSlot(await entry));
    };
    await all(Array.from({ length: this.#spareMin - this.#spare.length }, add));
  }

  verify(): Promise<void> {
    return this.#marker.verify();
  }

  list(): string[] {
    return [...this.#named.keys()];
  }

  create(name: string): File {
    if (this.#named.has(name)) throw new DOMException(name, "InvalidModificationError");
    const slot = this.#spare.at(-1);
    if (!slot) {
      // The job fails, and finds more files when it comes again.
      this.#spareMin *= 2;
      throw new Error("no spare file is open");
    }
    const header = new Uint8Array(HEADER_BYTES);
    header.set(new TextEncoder().encode(MAGIC + name));
    try {
      writeAll(slot.handle, header, 0);
    } catch (thrown) {
      slot.handle.truncate(0);
      throw thrown;
    }
    this.#spare.pop();
    this.#name(slot, name);
    return this.open(name);
  }

  open(name: string): File {
    const slot = this.#find(name);
    const { handle } = slot;
    slot.references++;
    return {
      size: () => handle.getSize() - HEADER_BYTES,
      read: (buffer, at) => handle.read(buffer, { at: HEADER_BYTES + at }),
      write: (bytes, at) => writeAll(handle, bytes, HEADER_BYTES + at),
      truncate: (size) => handle.truncate(HEADER_BYTES + size),
      sync: () => this.#sync(slot),
      close: () => this.#release(slot),
    };
  }

  remove(name: string) {
    const slot = this.#find(name);
    if (slot.references > 1) {
      writeAll(slot.handle, new Uint8Array(NAME_BYTES), 0);
      this.#unsynced.add(slot);
    }
    this.#named.delete(name);
    this.#release(slot);
  }

  syncNames() {
    for (const slot of this.#unsynced) this.#sync(slot);
  }

  close() {
    // Otherwise the handles end with the worker.
    if (!this.#marker.isGone) for (const { handle } of this.#open) handle.close();
    this.#open.clear();
  }

  async #openSlot(entry: FileSystemFileHandle): Promise<Slot> {
    this.#nextNumber = Math.max(this.#nextNumber, Number(entry.name) + 1);
    const handle = await whenFree(() => entry.createSyncAccessHandle());
    const slot = { entry, handle, references: 0 };
    this.#open.add(slot);
    return slot;
  }

  #adopt(slot: Slot) {
    const size = slot.handle.getSize();
    if (size === 0) return void this.#spare.push(slot);
    const header = new Uint8Array(NAME_BYTES);
    slot.handle.read(header, { at: 0 });
    const text = new TextDecoder().decode(header).replace(/\0+$/, "");
    if (text === "" || size < HEADER_BYTES) this.#empty(slot);
    // A damaged header keeps its file, and the engine reports what it misses.
    else if (text.startsWith(MAGIC)) this.#name(slot, text.slice(MAGIC.length));
  }

  #name(slot: Slot, name: string) {
    slot.references = 1;
    this.#named.set(name, slot);
    this.#unsynced.add(slot);
  }

  #find(name: string): Slot {
    const slot = this.#named.get(name);
    if (!slot) throw new DOMException(name, "NotFoundError");
    return slot;
  }

  #sync(slot: Slot) {
    slot.handle.flush();
    this.#unsynced.delete(slot);
  }

  #release(slot: Slot) {
    if (--slot.references === 0) this.#empty(slot);
  }

  #empty(slot: Slot) {
    slot.handle.truncate(0);
    this.#sync(slot);
    this.#emptied.push(slot);
  }
}

/** Chromium reports a full disk by the count, not by an exception. */
function writeAll(handle: FileSystemSyncAccessHandle, bytes: Uint8Array, at: number) {
  if (handle.write(bytes, { at }) !== bytes.length)
    throw new DOMException("the disk is full", "QuotaExceededError");
}

/** As `Promise.all`, but no file is still being opened when it fails. */
async function all(promises: Promise<unknown>[]) {
  await Promise.allSettled(promises);
  await Promise.all(promises);
}

const MAGIC = "norikv/1 ";
const NAME_BYTES = 64;
/** The engine's blocks stay aligned with those of the disk. */
const HEADER_BYTES = 4096;
