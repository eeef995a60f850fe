/**
 * An empty file whose name tells a store from a later one of the same name.
 *
 * When a site's data is cleared, the browser removes the files but leaves their handles working. It
 * also gives new workers new locks, so a second store can appear while the first is open.
 */

import { Gone } from "../error.ts";

export class Marker {
  readonly #directory: FileSystemDirectoryHandle;
  readonly name: string;
  #isGone = false;

  constructor(directory: FileSystemDirectoryHandle, name: string) {
    this.#directory = directory;
    this.name = name;
  }

  /** The marker of the store in `directory`. Call it with the store's lock. */
  static async findOrCreate(directory: FileSystemDirectoryHandle): Promise<Marker> {
    for await (const name of directory.keys())
      if (name.startsWith(PREFIX)) return new Marker(directory, name);
    const name = PREFIX + crypto.randomUUID();
    await directory.getFileHandle(name, { create: true });
    return new Marker(directory, name);
  }

  /** Whether `verify` has missed the file. */
  get isGone(): boolean {
    return this.#isGone;
  }

  async verify() {
    try {
      if (!this.#isGone) await this.#directory.getFileHandle(this.name);
    } catch (thrown) {
      if (!isNotFound(thrown)) throw thrown;
      this.#isGone = true;
    }
    if (this.#isGone) throw cleared();
  }
}

export const cleared = () => new Gone("the site's data was cleared");

export const isNotFound = (thrown: unknown) =>
  thrown instanceof DOMException && thrown.name === "NotFoundError";

const PREFIX = "id-";
