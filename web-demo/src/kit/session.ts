/** An engine in a worker, which a player uses for one task at a time. */

import { wrap, type Remote } from "comlink";

export interface Listener {
  changed(): void;
  /** Called when playing has come to the event that it waited for. */
  reached(): void;
  failed(error: unknown): void;
}

export abstract class Session<Engine> {
  playing = false;
  protected readonly engine: Remote<Engine>;
  /** The tasks that run or wait. */
  protected tasks = 0;
  #queue = Promise.resolve();

  constructor(
    private readonly worker: Worker,
    protected readonly listener: Listener,
  ) {
    this.engine = wrap<Engine>(worker);
    worker.onerror = () => listener.failed("The engine could not be loaded. Reload the page.");
  }

  /** Resolves when the tasks so far have been carried out. */
  get settled() {
    return this.#queue;
  }

  close() {
    this.worker.terminate();
  }

  /** Stops playing after a task has failed. */
  protected abstract halt(): void;

  protected enqueue(task: () => Promise<void>) {
    this.tasks++;
    this.#queue = this.#queue
      .then(task)
      .catch((error: unknown) => {
        this.halt();
        this.listener.failed(error);
      })
      .finally(() => {
        this.tasks--;
        this.listener.changed();
      });
    return this.#queue;
  }
}
