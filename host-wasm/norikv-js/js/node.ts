/** The entry for Node and Deno. The store runs on the caller's thread. */

import { type Database, openWith } from "./api/database.ts";
import type { Opening, OpenOptions } from "./api/options.ts";
import { NoriError, toError } from "./error.ts";
import { Directory } from "./node/directory.ts";
import { engineModule } from "./node/engine.ts";
import { DiskReserve } from "./node/reserve.ts";
import { Store } from "./store/store.ts";
import type { Transport } from "./transport.ts";
import { initSync } from "./wasm/norikv_js.js";

export * from "./api.ts";

/** Opens the store in the directory `name`, or creates it. */
export function open(name: string, options?: OpenOptions): Promise<Database> {
  return openWith(connect, name, options);
}

function connect(path: string, inMemory: boolean, { wasm }: Opening): Promise<Transport> {
  initSync({ module: engineModule(wasm) });
  if (inMemory) return Promise.resolve(new Store().direct());
  const directory = new Directory(path);
  try {
    const reserve = new DiskReserve(directory);
    return Promise.resolve(new Store({ files: directory, reserve, isDurable: true }).direct());
  } catch (thrown) {
    directory.close();
    const { code, message } = toError(thrown);
    throw new NoriError(code, `${path}: ${message}`);
  }
}
