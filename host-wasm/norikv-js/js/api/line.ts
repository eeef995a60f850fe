/**
 * Orders the messages of all handles that a thread has on one store.
 *
 * Each message takes a ticket when its first call is made, and is sent after the one before it. All
 * copies of the package find the lines in a global.
 */

/** For each store with messages under way: the end of the last one. */
type Lines = Map<string, Promise<void>>;

export class Ticket {
  /** Resolves when the messages before this one have their answers. */
  readonly before: Promise<void> | undefined;
  readonly #lines = lines();
  readonly #store: string;
  readonly #ended: Promise<void>;
  #end: (() => void) | undefined;

  constructor(store: string) {
    this.#store = store;
    this.#ended = new Promise((resolve) => (this.#end = resolve));
    this.before = this.#lines.get(store);
    this.#lines.set(store, this.#ended);
  }

  /** Whether a further call may join the message without overtaking another. */
  get isLast(): boolean {
    return this.#lines.get(this.#store) === this.#ended;
  }

  /** Lets the next message go. */
  end() {
    if (this.isLast) this.#lines.delete(this.#store);
    this.#end?.();
  }
}

function lines(): Lines {
  const scope = globalThis as { [LINES]?: Lines };
  return (scope[LINES] ??= new Map<string, Promise<void>>());
}

/** A change of `Lines` needs a new number. */
const LINES: unique symbol = Symbol.for("norikv.lines.1");
