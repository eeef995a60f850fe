/** The store as a component, transpiled by jco: in Node and in Chromium. */

import assert from "node:assert/strict";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test from "node:test";
import { pathToFileURL } from "node:url";

import { transpileBytes, writeFiles } from "@bytecodealliance/jco-transpile";
import { chromium } from "playwright-core";

import { ARGS } from "../tools/chromium.ts";
import { given, serve } from "./serve.js";

/**
 * @typedef {object} Bucket
 * @property {(key: string) => Uint8Array | undefined} get
 * @property {(key: string, value: Uint8Array) => void} set
 * @property {() => { keys: string[] }} listKeys
 */

/**
 * @typedef {{
 *   "wasi:keyvalue/store@0.2.0-draft": { open: (name: string) => Bucket },
 *   "wasi:keyvalue/store@0.2.0-draft2": { open: (name: string) => Bucket },
 *   "wasi:keyvalue/atomics@0.2.0-draft": {
 *     increment: (bucket: Bucket, key: string, delta: bigint) => bigint,
 *   },
 *   "wasi:keyvalue/batch@0.2.0-draft2": { deleteMany: (bucket: Bucket, keys: string[]) => void },
 * }} Exports
 */

const EXPECTED = { hello: "world", visits: "5", keys: ["hello", "visits"] };

/**
 * Writes through one draft and reads through the other. It runs in Node and in the page.
 *
 * @param {string} url Of the transpiled component.
 */
async function useStore(url) {
  const norikv = /** @type {Exports} */ (await import(url));
  const draft = norikv["wasi:keyvalue/store@0.2.0-draft"].open("");
  const draft2 = norikv["wasi:keyvalue/store@0.2.0-draft2"].open("");
  draft2.set("hello", new TextEncoder().encode("world"));
  draft.set("gone", new Uint8Array());
  norikv["wasi:keyvalue/batch@0.2.0-draft2"].deleteMany(draft2, ["gone"]);
  for (const delta of [2n, 3n]) {
    norikv["wasi:keyvalue/atomics@0.2.0-draft"].increment(draft, "visits", delta);
  }
  return {
    hello: new TextDecoder().decode(draft.get("hello")),
    visits: new TextDecoder().decode(draft2.get("visits")),
    keys: draft2.listKeys().keys,
  };
}

/**
 * Transpiles the component into a temporary folder, and passes the folder to `use`.
 *
 * @param {import("node:test").TestContext} context
 * @param {(folder: string) => Promise<void>} use
 */
async function withTranspiled(context, use) {
  const components = given(context, "NORIKV_COMPONENTS");
  if (components === null) {
    return;
  }
  const component = await readFile(join(components, "norikv_store.wasm"));
  const outDir = await mkdtemp(join(tmpdir(), "norikv-jco-"));
  try {
    const { files, imports } = await transpileBytes(component, { name: "norikv_store", outDir });
    assert.deepEqual(imports, []);
    await writeFiles(files);
    await writeFile(join(outDir, "package.json"), '{ "type": "module" }');
    await use(outDir);
  } finally {
    await rm(outDir, { recursive: true });
  }
}

test("jco runs the component in Node", async (context) => {
  await withTranspiled(context, async (folder) => {
    const url = pathToFileURL(join(folder, "norikv_store.js")).href;
    assert.deepEqual(await useStore(url), EXPECTED);
  });
});

test("jco runs the component in Chromium", async (context) => {
  const executablePath = given(context, "CHROMIUM");
  if (executablePath === null) {
    return;
  }
  await withTranspiled(context, async (folder) => {
    await writeFile(join(folder, "index.html"), "<!doctype html>");
    const server = await serve(folder);
    context.after(server.close);
    const browser = await chromium.launch({ executablePath, headless: true, args: ARGS });
    context.after(() => browser.close());
    const page = await browser.newPage();
    await page.goto(server.url);
    assert.deepEqual(await page.evaluate(useStore, `${server.url}norikv_store.js`), EXPECTED);
  });
});
