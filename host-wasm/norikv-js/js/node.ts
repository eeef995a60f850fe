/** The entry for Node and Deno. The store runs on the caller's thread. */

import { readFileSync } from "node:fs";

import { type Database, openWith } from "./api/database.ts";
import type { OpenOptions } from "./api/options.ts";
import { NoriError, toError } from "./error.ts";
import { Directory } from "./node/directory.ts";
import { DiskReserve } from "./node/reserve.ts";
import { Store } from "./store/store.ts";
import type { Transport } from "./transport.ts";
import init from "./wasm/norikv_js.js";

export * from "./api.ts";

let loaded: Promise<unknown> | undefined;

/** Opens the store in the directory `name`, or creates it. */
export function open(name: string, options?: OpenOptions): Promise<Database> {
  return openWith(connect, name, options);
}

async function connect(path: string, inMemory: boolean): Promise<Transport> {
  await (loaded ??= init({ module_or_path: readFileSync(MODULE) }));
  if (inMemory) return new Store().direct();
  const directory = new Directory(path);
  try {
    return new Store(directory, new DiskReserve(directory)).direct();
  } catch (thrown) {
    directory.close();
    const { code, message } = toError(thrown);
    throw new NoriError(code, `${path}: ${message}`);
  }
}

const MODULE = new URL("./wasm/norikv_js_bg.wasm", import.meta.url);
