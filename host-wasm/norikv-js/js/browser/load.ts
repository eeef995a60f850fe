import { NoriError, toError } from "../error.ts";
import init from "../wasm/norikv_js.js";

let loaded: Promise<unknown> | undefined;

/** Fetches and compiles the engine, once for each thread. A failure is tried again. */
export async function load(): Promise<void> {
  try {
    await (loaded ??= init());
  } catch (thrown) {
    loaded = undefined;
    const why = `norikv_js_bg.wasm did not load: ${toError(thrown).message}`;
    throw new NoriError("UNSUPPORTED", why, { cause: thrown });
  }
}
