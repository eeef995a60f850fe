/** The entry for Node and Deno. The store runs on the caller's thread. */

import { type Database, openWith } from "./api/database.ts";
import type { AssetOptions, Opening, OpenOptions } from "./api/options.ts";
import { engineModule } from "./node/engine.ts";
import { connectTo } from "./node/shared.ts";
import { Store } from "./store/store.ts";
import type { Transport } from "./transport.ts";
import { initSync } from "./wasm/norikv_js.js";

export * from "./api.ts";
export { destroy } from "./node/destroy.ts";

/** Opens the store in the directory `name`, or creates it. All handles of a thread share it. */
export function open(name: string, options?: OpenOptions & AssetOptions): Promise<Database> {
  return openWith(connect, name, options);
}

function connect(path: string, inMemory: boolean, { wasm }: Opening): Promise<Transport> {
  initSync({ module: engineModule(wasm) });
  return inMemory ? Promise.resolve(new Store().direct()) : connectTo(path);
}
