/** The two builds of the engine. Each is fetched and compiled once. */

import full from "../../pkg/norikv_web_bg.wasm?url";
import slim from "../../pkg/slim/norikv_web_bg.wasm?url";

const compiled = new Map<string, Promise<WebAssembly.Module>>();

/** Names this build in an address. The bundler derives the file's name from its content. */
export const BUILD = slim.slice(-13, -5);

/** The full module adds scenarios, traces, the swarm and the mutants. */
export function load(which: "slim" | "full"): Promise<WebAssembly.Module> {
  const module = compiled.get(which) ?? compile({ slim, full }[which]);
  compiled.set(which, module);
  module.catch(() => compiled.delete(which));
  return module;
}

async function compile(url: string) {
  const response = await fetch(url);
  if (!response.ok)
    throw new Error(`The engine could not be loaded: ${url} returned ${response.status}.`);
  // Not every static host knows the type that streaming requires.
  return response.headers.get("content-type") === "application/wasm"
    ? WebAssembly.compileStreaming(response)
    : WebAssembly.compile(await response.arrayBuffer());
}
