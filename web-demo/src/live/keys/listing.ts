/**
 * One level of the tree, a page at a time. Its cost does not depend on the number of keys.
 *
 * Each load reads a new snapshot, so that a page shows recent writes and an open tab pins nothing.
 */

import { readErrorOf, type Bytes, type Client, type ReadError, type ScanEntry } from "./client";

const PAGE_ROWS = 100;

export class Listing {
  /** `undefined` until the page has come. */
  rows: ScanEntry[] | undefined;
  error: ReadError | undefined;
  /** The first key of each page after the first, up to the one that shows. */
  readonly starts: Bytes[] = [];
  next: Bytes | undefined;
  #loads = 0;

  constructor(
    private readonly client: Client,
    readonly prefix: Bytes,
    readonly delimiter: string,
    private readonly update: () => void,
  ) {}

  /** Whether the last load should be retried, or a row will have expired at `timeMs`. */
  isOutdatedBy(timeMs: number) {
    if (this.error) return this.error.mayPass;
    return this.rows?.some(({ expiresAtMs = Infinity }) => expiresAtMs <= timeMs) ?? false;
  }

  turn(by: -1 | 1) {
    if (by < 0) this.starts.pop();
    else if (this.next) this.starts.push(this.next);
    this.rows = this.next = this.error = undefined;
    this.update();
    void this.load();
  }

  async load() {
    const load = ++this.#loads;
    const rows = [];
    let error;
    try {
      const scan = this.client.scan({
        prefix: this.prefix,
        start: this.starts.at(-1),
        delimiter: this.delimiter || undefined,
        keysOnly: true,
        limit: PAGE_ROWS + 1,
      });
      for await (const row of scan) rows.push(row);
    } catch (caught) {
      error = readErrorOf(caught);
    }
    if (load !== this.#loads) return;
    this.rows = error ? undefined : rows.slice(0, PAGE_ROWS);
    this.next = rows[PAGE_ROWS]?.key;
    this.error = error;
    this.update();
  }
}
