import { NoriError } from "../error.ts";
import type { Queue } from "./queue.ts";
import { Read } from "./tags.ts";

/** All keyspaces at one moment. It keeps old values on the disk until it is closed. */
export class Snapshot {
  readonly #queue: Queue;
  readonly #id: number;
  #isClosed = false;

  /** @internal */
  constructor(queue: Queue) {
    this.#queue = queue;
    this.#id = queue.nextId();
    notify(queue, Read.snapshot, this.#id);
  }

  /** @internal */
  static idOf(snapshot: Snapshot | undefined, queue: Queue): number | undefined {
    if (snapshot === undefined) return undefined;
    if (!(snapshot instanceof Snapshot) || snapshot.#queue !== queue)
      throw new NoriError("INVALID", "the snapshot belongs to a different store handle");
    if (snapshot.#isClosed) throw new NoriError("CLOSED", "the snapshot is closed");
    return snapshot.#id;
  }

  /** Reads that were begun before still finish. Further pages of a scan fail. */
  close(): void {
    if (!this.#isClosed) notify(this.#queue, Read.release, this.#id);
    this.#isClosed = true;
  }
}

/** Takes or releases a snapshot. If that fails, so does the next read, which reports it. */
export function notify(queue: Queue, tag: typeof Read.snapshot | typeof Read.release, id: number) {
  const ignore = () => undefined;
  queue.read((writer) => writer.number(tag).number(id), ignore).catch(ignore);
}
