/** Reads a range page by page, all from one snapshot. */

import { type Reader, toText, tryText, type Writer } from "./codec.ts";
import { checkLimit, checkNames, RANGE, type ScanOptions } from "./options.ts";
import type { Queue } from "./queue.ts";
import { type Span, spanOf, successor, writeSpan } from "./range.ts";
import { notify, Snapshot } from "./snapshot.ts";
import { Read } from "./tags.ts";

type Options = ScanOptions<boolean | "values">;

interface Page {
  readonly more: boolean;
  /** Keys and values in turn. */
  readonly bytes: Uint8Array;
  readonly lengths: number[];
}

/** The items of a range. Each loop over it reads anew, from the moment at which it begins. */
export class Scan<Item> implements AsyncIterable<Item> {
  readonly #queue: Queue;
  readonly #keyspace: string;
  readonly #options: Options;
  readonly #span: Span;
  readonly #limit: number;
  readonly #keysOnly: boolean;

  /** @internal */
  constructor(queue: Queue, keyspace: string, options: Options, keysOnly: boolean) {
    checkNames(options, [...RANGE, "reverse", "limit", "bytes", "snapshot"]);
    this.#queue = queue;
    this.#keyspace = keyspace;
    this.#options = { ...options };
    this.#span = spanOf(options);
    this.#limit = checkLimit(options.limit);
    this.#keysOnly = keysOnly;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Item, void> {
    for await (const page of this.pages()) for (const item of page) yield item;
  }

  async toArray(): Promise<Item[]> {
    const items: Item[] = [];
    for await (const page of this.#pages(Infinity)) items.push(...page);
    return items;
  }

  /**
   * The items in arrays of up to 1,000. This saves a promise for each. The first arrays are short,
   * so a loop that ends early reads little more than it uses.
   */
  pages(): AsyncGenerator<Item[], void> {
    return this.#pages(FIRST_PAGE_ITEMS);
  }

  /** Asks for `size` items, and then for more each time. The engine ends a large page by itself. */
  async *#pages(size: number): AsyncGenerator<Item[], void> {
    const [queue, { reverse = false, snapshot }] = [this.#queue, this.#options];
    let [span, limit] = [this.#span, this.#limit];
    const own = snapshot === undefined ? queue.nextId() : undefined;
    // The engine retains a snapshot only after a page that it has ended itself.
    const [taken, retained] = size < limit ? [own, undefined] : [undefined, own];
    let held = taken;
    const encode = (writer: Writer) => {
      writer.number(Read.scan).data(this.#keyspace, "a keyspace");
      writer.optionalNumber(held ?? Snapshot.idOf(snapshot, queue)).optionalNumber(retained);
      writeSpan(writer, span).flag(reverse).flag(this.#keysOnly).number(Math.min(size, limit));
    };
    const release = () => {
      if (held !== undefined) notify(queue, Read.release, held);
      held = undefined;
    };
    if (taken !== undefined) notify(queue, Read.snapshot, taken);
    try {
      for (; ; size *= PAGE_GROWTH) {
        const page = await queue.read(encode, readPage);
        const count = page.lengths.length / 2;
        limit -= count;
        held = page.more ? own : taken;
        const isLast = !page.more && (count < size || limit === 0);
        // A caller that has the last page may never resume this generator.
        if (isLast) release();
        if (count > 0) yield this.#items(page);
        if (isLast) return;
        const last = lastKey(page);
        span = reverse ? { ...span, to: last } : { ...span, from: successor(last) };
      }
    } finally {
      release();
    }
  }

  #items({ bytes, lengths }: Page): Item[] {
    const wanted = this.#options.bytes;
    // In ASCII, offsets of bytes are offsets of characters.
    const text = wanted ? undefined : tryText(bytes);
    const ascii = text?.length === bytes.length ? text : undefined;
    let [index, end] = [0, 0];
    const next = (asBytes: boolean, what: string) => {
      const start = end;
      end += lengths[index++] ?? 0;
      if (asBytes) return bytes.slice(start, end);
      return ascii?.slice(start, end) ?? toText(bytes.subarray(start, end), what);
    };
    const items = [];
    while (index < lengths.length) {
      const key = next(wanted === true, "a key");
      const value = next(Boolean(wanted), "a value");
      items.push(this.#keysOnly ? key : [key, value]);
    }
    return items as Item[];
  }
}

function readPage(reader: Reader): Page {
  const [more, count, bytes] = [reader.flag(), reader.number(), reader.bytes()];
  const lengths = [];
  while (lengths.length < 2 * count) lengths.push(reader.number());
  return { more, bytes, lengths };
}

function lastKey({ bytes, lengths }: Page): Uint8Array {
  const [key = 0, value = 0] = lengths.slice(-2);
  return bytes.subarray(bytes.length - value - key, bytes.length - value);
}

/** Finding the start of a page costs about as much as reading this many items. */
const FIRST_PAGE_ITEMS = 8;
const PAGE_GROWTH = 4;
