/** Fetches and compiles the engine, once for each thread. */

import type { Wasm } from "../api/options.ts";
import { NoriError, toError } from "../error.ts";
import init from "../wasm/norikv_js.js";

let source: Wasm | undefined;
let loaded: Promise<unknown> | undefined;

/** Sets where `load` gets the engine, unless this thread has it already. */
export function loadFrom(wasm: Wasm | undefined) {
  source = wasm;
}

/** A failure is tried again. */
export async function load(): Promise<void> {
  const given = source;
  const input = typeof given === "object" && "compiled" in given ? given.compiled : given;
  try {
    await (loaded ??= init(input === undefined ? undefined : { module_or_path: input }));
  } catch (cause) {
    loaded = undefined;
    const from = typeof given === "string" ? ` from ${given}` : "";
    const why = `the engine did not load${from}: ${toError(cause).message}`;
    throw new NoriError("UNSUPPORTED", `${why}; ${ADVICE}`, { cause });
  }
}

const ADVICE = "serve the file norikv/engine.wasm, and pass its URL to open as the option wasm";
