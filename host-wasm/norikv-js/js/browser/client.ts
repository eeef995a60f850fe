/**
 * The page's end: it starts a worker, and passes requests to it.
 *
 * Invariant: a frozen page has no worker. A frozen worker would keep the store's lock, or get it
 * later, and all other tabs would wait. The browser freezes a page in its back/forward cache.
 */

import { NoriError, onlyInMemory, toError, toText } from "../error.ts";
import type { Reply, Request, Transport } from "../transport.ts";
import type { Located } from "./locate.ts";
import type { Command, Outcome } from "./messages.ts";
import { staysSilent } from "./silence.ts";

export class Client implements Transport {
  readonly store: string;
  readonly #located: Located;
  readonly #listeners = new AbortController();
  #worker: Worker | undefined;
  /** Ends the call under way. Without an outcome, the page has frozen. */
  #settle: ((outcome?: Outcome) => void) | undefined;
  #frozen: PromiseWithResolvers<undefined> | undefined;

  private constructor(store: string, located: Located) {
    this.store = store;
    this.#located = located;
    const options = { signal: this.#listeners.signal, capture: true };
    const hide = (event: Event) => (event as PageTransitionEvent).persisted && this.#freeze();
    addEventListener("pagehide", hide, options);
    addEventListener("freeze", () => this.#freeze(), options);
    for (const type of ["pageshow", "resume"]) addEventListener(type, () => this.#thaw(), options);
  }

  static async connect(store: string, located: Located): Promise<Client> {
    checkSupport();
    const client = new Client(store, located);
    await client.#start().catch(async (error: unknown) => {
      await client.close();
      throw error;
    });
    return client;
  }

  async send(request: Request): Promise<Reply> {
    for (;;) {
      while (!this.#worker) await this.#start();
      const reply = await this.#call(request);
      if (reply !== undefined) return reply;
      // The receipt of a write has ended with the worker, so only a read can be repeated.
      if (request.kind !== "read") throw new NoriError("IO", INTERRUPTED);
    }
  }

  async close(): Promise<void> {
    try {
      if (this.#worker) await this.#call("close");
    } finally {
      this.#stop();
      this.#listeners.abort();
    }
  }

  async #start() {
    do {
      while (this.#frozen) await this.#frozen.promise;
      this.#worker = this.#newWorker();
      this.#worker.onmessage = ({ data }: MessageEvent<Outcome>) => this.#settle?.(data);
      this.#worker.onerror = ({ message }: Partial<ErrorEvent>) =>
        this.#stop(message ? `IO: the store's worker failed: ${message}` : toText(noWorker()));
    } while (!(await this.#open()));
  }

  /** It throws for a URL of another origin, and in a bundle without `import.meta.url`. */
  #newWorker(): Worker {
    try {
      return this.#located.startWorker();
    } catch (cause) {
      throw noWorker({ cause });
    }
  }

  async #open(): Promise<Reply | undefined> {
    try {
      const { givenWorker } = this.#located;
      if (givenWorker !== undefined) {
        await this.#probe(givenWorker);
        // The page has frozen meanwhile.
        if (!this.#worker) return undefined;
      }
      return await this.#call({ open: this.store, wasm: this.#located.wasm });
    } catch (error) {
      this.#stop();
      throw error;
    }
  }

  /** Fails unless the script is the package's worker. That answers "close" at once if it has no store. */
  async #probe(url: string) {
    const answered = new AbortController();
    void staysSilent(url, answered.signal).then((isSilent) => {
      if (isSilent) this.#stop("IO: it does not respond");
    });
    try {
      const reply = await this.#call("close");
      if (this.#worker && reply !== true) throw new Error("it sent an unexpected response");
    } catch (cause) {
      throw new NoriError("UNSUPPORTED", `${NO_WORKER}; the option gives ${url}`, { cause });
    } finally {
      answered.abort();
    }
  }

  #call(command: Command): Promise<Reply | undefined> {
    return new Promise((resolve, reject) => {
      this.#settle = (outcome) =>
        typeof outcome === "string" ? reject(toError(outcome)) : resolve(outcome);
      this.#worker?.postMessage(command);
    });
  }

  /** To the other tabs, this looks like a closed tab. */
  #stop(outcome?: Outcome) {
    if (this.#worker) this.#worker.onmessage = null;
    this.#worker?.terminate();
    this.#worker = undefined;
    this.#settle?.(outcome);
  }

  #freeze() {
    this.#frozen ??= Promise.withResolvers();
    this.#stop();
  }

  #thaw() {
    this.#frozen?.resolve(undefined);
    this.#frozen = undefined;
  }
}

function checkSupport() {
  const scope: { navigator?: Partial<Navigator>; isSecureContext?: boolean } = globalThis;
  const needs = {
    "the origin private file system": "getDirectory" in (scope.navigator?.storage ?? {}),
    "Web Locks": scope.navigator?.locks,
    workers: typeof Worker === "function",
    BroadcastChannel: typeof BroadcastChannel === "function",
    "Promise.withResolvers": "withResolvers" in Promise,
  };
  const missing = Object.entries(needs).flatMap(([name, has]) => (has ? [] : [name]));
  if (missing.length === 0) return;
  const why =
    scope.isSecureContext === false
      ? "a durable store needs a page from https or localhost"
      : `a durable store needs ${missing.join(" and ")}, which this runtime lacks`;
  throw onlyInMemory(why);
}

const INTERRUPTED = "the page was frozen during this write, which may or may not have been applied";
const NO_WORKER =
  "the store's worker did not load; serve the file norikv/worker.js from the page's origin, pass its URL to open as the option worker, and allow it in worker-src";

const noWorker = (options?: ErrorOptions) => new NoriError("UNSUPPORTED", NO_WORKER, options);
