/** Runs the engine beside the page's thread. */

import * as slim from "../../pkg/slim/norikv_web.js";
import type { Goal } from "./goal";
import { Machine } from "./machine";
import type { OpenedFile } from "./types";

export interface SeedReport {
  readonly seed: string;
  readonly trace_hash: string;
  readonly violation: string | null;
}

let machine: Machine;

async function full(module: WebAssembly.Module) {
  const bindings = await import("../../pkg/norikv_web.js");
  bindings.initSync({ module });
  return bindings;
}

export const api = {
  async open(module: WebAssembly.Module, isFull: boolean, query: string[][]) {
    machine = new Machine(isFull ? await full(module) : slim, module, query);
  },
  seek: (goal: Goal) => machine.seek(goal),
  async readFile(module: WebAssembly.Module, bytes: Uint8Array) {
    return JSON.parse((await full(module)).cluster_read_file(bytes)) as OpenedFile;
  },
  async runSeed(module: WebAssembly.Module, seed: number) {
    return JSON.parse((await full(module)).run_seed(BigInt(seed))) as SeedReport;
  },
};

export type Api = typeof api;
