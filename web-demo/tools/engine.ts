/** The engine in Node, for tools and tests. */

import { readFileSync } from "node:fs";

import * as full from "../pkg/norikv_web.js";
import * as slim from "../pkg/slim/norikv_web.js";
import { NEVER } from "../src/run/goal.ts";
import { Machine } from "../src/run/machine.ts";

const modules = new Map<string, WebAssembly.Module>();

/** Opens the run of `query`. That ends the run which was opened before. */
export function open(query: string) {
  const isFull = /mutant|swarm|toml/.test(query);
  const path = `../pkg/${isFull ? "" : "slim/"}norikv_web_bg.wasm`;
  const module =
    modules.get(path) ?? new WebAssembly.Module(readFileSync(new URL(path, import.meta.url)));
  modules.set(path, module);
  const params = new URLSearchParams(query);
  const machine = new Machine(isFull ? full : slim, module, [...params]);
  /** The frame at `at`, with all events up to it. */
  const frameAt = (
    at: number,
    acts = params.get("acts")?.split("_") ?? [],
    key: number | null = null,
    group = 0,
  ) => {
    const goal = { at, steps: NEVER, acts, group, key: null, known: NEVER };
    while (!machine.seek(goal).arrived);
    return machine.seek({ ...goal, key, known: 0 }).frame;
  };
  return { machine, frameAt };
}
