/**
 * Compiles the engine for Node and Deno.
 *
 * The engine is embedded in a script. A bundler would leave a file of its own behind.
 */

import { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

import type { Wasm } from "../api/options.ts";
import { NoriError, toError } from "../error.ts";
import { ENGINE } from "./embedded.js";

let embedded: WebAssembly.Module | undefined;

/** The module that the option `wasm` gives, or the embedded one. */
export function engineModule(wasm?: Wasm): WebAssembly.Module {
  if (wasm === undefined)
    return (embedded ??= new WebAssembly.Module(Buffer.from(ENGINE, "base64")));
  try {
    const module = compile(wasm);
    if (WebAssembly.Module.exports(module).some(({ name }) => name === "__wbg_engine_free"))
      return module;
    throw new Error("it is a different module");
  } catch (cause) {
    const why = `the option wasm must point to the file norikv/engine.wasm: ${toError(cause).message}`;
    throw new NoriError("UNSUPPORTED", why, { cause });
  }
}

function compile(wasm: Wasm): WebAssembly.Module {
  if (typeof wasm === "string")
    return compile(readFileSync(wasm.startsWith("file:") ? fileURLToPath(wasm) : wasm));
  return "compiled" in wasm ? wasm.compiled : new WebAssembly.Module(wasm as BufferSource);
}
