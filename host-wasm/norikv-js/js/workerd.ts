/** The entry for Cloudflare's workerd, which compiles WebAssembly only when it is imported. */

import { type Database, openWith } from "./api/database.ts";
import type { OpenOptions } from "./api/options.ts";
import { NoriError } from "./error.ts";
import { Store } from "./store/store.ts";
import type { Transport } from "./transport.ts";
import { initSync } from "./wasm/norikv_js.js";
import module from "./wasm/norikv_js_bg.wasm";

export * from "./api.ts";

/** Opens a store in memory. It needs `{ memory: true }`. */
export function open(name: string, options?: OpenOptions): Promise<Database> {
  return openWith(connect, name, options);
}

/** Always fails: a store in memory ends with its `close`. */
export function destroy(): Promise<void> {
  return Promise.reject(new NoriError("UNSUPPORTED", "workerd has no durable stores to remove"));
}

function connect(_name: string, inMemory: boolean): Promise<Transport> {
  const why = "workerd has no durable files; open the store with { memory: true }";
  if (!inMemory) throw new NoriError("UNSUPPORTED", why);
  initSync({ module });
  return Promise.resolve(new Store().direct());
}
