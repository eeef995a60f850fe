/** Finds the worker and the engine: where the options say, or else where the bundler put them. */

import { invalid, type Opening, type Wasm } from "../api/options.ts";

export interface Located {
  readonly startWorker: () => Worker;
  /** The URL that the option `worker` gives. It may be that of any script. */
  readonly givenWorker: string | undefined;
  /** Without it, a thread loads the file that its own script names. */
  readonly wasm: Wasm | undefined;
}

export async function locate({ wasm, worker }: Opening): Promise<Located> {
  const found = (import.meta as ViteMeta).env?.DEV ? await askVite() : undefined;
  const url = worker === undefined ? found?.worker : absolute(worker, "worker");
  return {
    startWorker: url === undefined ? startBundled : () => new Worker(url, { type: "module" }),
    givenWorker: worker === undefined ? undefined : url,
    wasm: typeof wasm === "string" ? absolute(wasm, "wasm") : (wasm ?? found?.wasm),
  };
}

// Bundlers find the worker by this exact expression.
const startBundled = () => new Worker(new URL("./worker.js", import.meta.url), { type: "module" });

/**
 * Vite 7's development server moves a package's scripts into a cache, and their relative URLs then
 * lead nowhere. It tells where the files are under `/@id/`. Vite's build drops this function.
 */
async function askVite(): Promise<{ wasm: string; worker: string } | undefined> {
  const expected = new URL("../wasm/norikv_js_bg.wasm", import.meta.url);
  if (!/(?<!\/dist)\/wasm\/norikv_js_bg\.wasm$/.test(expected.pathname)) return undefined;
  const question = `${(import.meta as ViteMeta).env?.BASE_URL ?? "/"}@id/norikv/engine.wasm?url`;
  try {
    const answer: unknown = await import(/* @vite-ignore */ /* webpackIgnore: true */ question);
    const wasm = new URL((answer as { default: string }).default, expected).href;
    return { wasm, worker: new URL("worker.js", wasm).href };
  } catch {
    // The error of the load names the options.
    return undefined;
  }
}

/** The worker has another base than the page, and the page's base changes as it navigates. */
function absolute(url: string, option: string): string {
  const { document, location } = globalThis as Partial<typeof globalThis>;
  try {
    return new URL(url, document?.baseURI ?? location?.href).href;
  } catch {
    throw invalid(`the option ${option} is not a valid URL: ${url}`);
  }
}

interface ViteMeta {
  env?: { DEV?: boolean; BASE_URL?: string };
}
