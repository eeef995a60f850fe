/** Bounds the calls in progress. Each takes a connection, and a burst of handshakes would time out. */

const CONCURRENT_CALLS_MAX = 32;

export class Queue {
  #free = CONCURRENT_CALLS_MAX;
  // Two stacks, since `shift` copies a long array.
  readonly #arrived: (() => void)[] = [];
  #due: (() => void)[] = [];

  /** Runs `work` once it is its turn. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free--;
    else await new Promise<void>((resolve) => this.#arrived.push(resolve));
    try {
      return await work();
    } finally {
      if (this.#due.length === 0) this.#due = this.#arrived.splice(0).reverse();
      const next = this.#due.pop();
      if (next) next();
      else this.#free++;
    }
  }
}
