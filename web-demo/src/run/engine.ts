/** The page's side of a worker. */

import { wrap } from "comlink";

import { startWorker } from "../kit/worker";
import type { Goal } from "./goal";
import { load } from "./modules";
import type { Api } from "./worker";

const FILE_BYTES_MAX = 64 << 20;

export class Engine {
  readonly #worker = startWorker("cluster");
  readonly #api = wrap<Api>(this.#worker);

  async open(query: URLSearchParams) {
    const isFull = query.has("toml") || query.has("mutant") || query.get("run") === "swarm";
    await this.#api.open(await load(isFull ? "full" : "slim"), isFull, [...query]);
  }

  seek(goal: Goal) {
    return this.#api.seek(goal);
  }

  async runSeed(seed: number) {
    return this.#api.runSeed(await load("full"), seed);
  }

  close() {
    this.#worker.terminate();
  }

  /** Reads a scenario or a trace in a worker of its own, so that a bad file harms no run. */
  static async readFile(file: Blob) {
    if (file.size > FILE_BYTES_MAX) throw new Error("it is larger than 64 MiB");
    const engine = new Engine();
    try {
      return await engine.#api.readFile(
        await load("full"),
        new Uint8Array(await file.arrayBuffer()),
      );
    } finally {
      engine.close();
    }
  }
}
