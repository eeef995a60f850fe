/** The entry for browsers. A durable store runs in a worker. */

import { type Database, openWith } from "./api/database.ts";
import type { AssetOptions, Opening, OpenOptions } from "./api/options.ts";
import { Client } from "./browser/client.ts";
import { load, loadFrom } from "./browser/load.ts";
import { locate } from "./browser/locate.ts";
import { Store } from "./store/store.ts";
import type { Transport } from "./transport.ts";

export * from "./api.ts";
export type { AssetOptions };
export { destroy } from "./browser/destroy.ts";

/**
 * Opens the store `name`, or creates it. In a browser, all tabs of the origin share it. In Node and
 * Deno, `name` is the path of a directory.
 */
export function open(name: string, options?: OpenOptions & AssetOptions): Promise<Database> {
  return openWith(connect, name, options);
}

async function connect(name: string, inMemory: boolean, opening: Opening): Promise<Transport> {
  const located = await locate(opening);
  if (!inMemory) return Client.connect(name, located);
  loadFrom(located.wasm);
  await load();
  return new Store().direct();
}
