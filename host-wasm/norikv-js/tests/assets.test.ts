/** The options `wasm` and `worker`, and the errors that name them. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { runInNewContext } from "node:vm";

import { buildSync } from "esbuild";
import type { Page } from "playwright-core";

import type { AssetOptions, NoriError, OpenOptions } from "../js/browser.ts";
import { blankTab, launch, serve } from "./support/browser.ts";
import { folder, NODE_ENTRY, open, ROOT } from "./support/common.ts";

const WASM = join(ROOT, "dist/wasm/norikv_js_bg.wasm");

const browser = await launch();
after(() => browser.close());

test("Node takes the engine as a path, a URL, bytes or a module", () => {
  const program = `
    import { readFileSync } from "node:fs";
    import { pathToFileURL } from "node:url";
    const [entry, path] = process.argv.slice(1);
    const { open } = await import(entry);
    const bytes = new Uint8Array(readFileSync(path));
    for (const wasm of [path, pathToFileURL(path), bytes, bytes.buffer, new WebAssembly.Module(bytes)])
      console.log(await (await open("it", { memory: true, wasm })).compareAndSet("a", undefined, "1"));`;
  const args = ["--input-type=module", "--eval", program, NODE_ENTRY, WASM];
  assert.equal(execFileSync(process.execPath, args, { encoding: "utf8" }), "true\n".repeat(5));
});

test("Node names the option if it gives no engine", async () => {
  const emptyModule = new Uint8Array([0, 97, 115, 109, 1, 0, 0, 0]);
  const refusal = { code: "UNSUPPORTED", message: /the option wasm must point to/ };
  for (const wasm of [join(folder(), "missing"), NODE_ENTRY, emptyModule])
    await assert.rejects(open("it", { memory: true, wasm }), refusal);
});

test("an option of another type is refused", async () => {
  for (const name of ["wasm", "worker"])
    for (const value of [null, "", 7, {}, Promise.resolve(WASM), () => WASM]) {
      const refusal = { code: "INVALID", message: new RegExp(`^${name} must be a URL`) };
      await assert.rejects(open("it", { memory: true, [name]: value }), refusal);
    }
});

test("a buffer of another realm, as in Jest, is a value", async () => {
  const db = await open("it", { memory: true });
  await db.put("a", runInNewContext("new Uint8Array([49]).buffer") as ArrayBuffer);
  assert.equal(await db.get("a"), "1");
  await db.close();
});

/** A bundle that has left both files behind. They lie elsewhere, under other names. */
async function bundledPage(format: "esm" | "iife") {
  const site = folder();
  const outfile = join(site, "browser.js");
  const contents = "import * as norikv from './dist/browser.js'; globalThis.bundled = norikv;";
  const stdin = { contents, resolveDir: ROOT };
  buildSync({ stdin, outfile, bundle: true, format, logLevel: "error" });
  cpSync(WASM, join(site, "files/it.wasm"));
  cpSync(join(ROOT, "dist/wasm/worker.js"), join(site, "scripts/it.js"));
  writeFileSync(join(site, "files/page.html"), "<p>Not found</p>");
  const page = await blankTab(browser, await serve(site));
  await page.evaluate("globalThis.norikv = bundled");
  /** The value that was put, or the error. */
  const attempt = (options: OpenOptions & AssetOptions, form?: "bytes" | "module") =>
    page.evaluate(
      async ([options, form]) => {
        if (form) options.wasm = await (await fetch("files/it.wasm")).arrayBuffer();
        if (form === "module")
          options.wasm = await WebAssembly.compile(options.wasm as ArrayBuffer);
        try {
          const db = await norikv.open("shop", options);
          await db.put("a", "1");
          return await db.get("a").finally(() => db.close());
        } catch (error) {
          return `${(error as NoriError).code}: ${(error as NoriError).message}`;
        }
      },
      [options, form] as const,
    );
  return async (...args: Parameters<typeof attempt>) => String(await attempt(...args));
}

const slow = { timeout: 120_000 };
const [wasm, worker] = ["files/it.wasm", "scripts/it.js"];

for (const format of ["esm", "iife"] as const)
  test(`a page's errors name the options, and the options work (${format})`, slow, async () => {
    const attempt = await bundledPage(format);
    assert.match(await attempt({}), /^UNSUPPORTED: .*the option worker/);
    assert.match(await attempt({ worker }), /^UNSUPPORTED: .*the option wasm/);
    assert.match(await attempt({ memory: true }), /^UNSUPPORTED: .*the option wasm/);
    assert.equal(await attempt({ wasm, worker }), "1");
    assert.equal(await attempt({ wasm, memory: true }), "1");
  });

test("a worker takes the engine as bytes or a module", slow, async () => {
  const attempt = await bundledPage("esm");
  assert.equal(await attempt({ worker }, "bytes"), "1");
  assert.equal(await attempt({ worker }, "module"), "1");
});

test("a page names the option that has a wrong URL", slow, async () => {
  const attempt = await bundledPage("esm");
  const html = "files/page.html";
  assert.match(await attempt({ wasm: html, worker }), /^UNSUPPORTED: .*page\.html.*option wasm/s);
  assert.match(await attempt({ wasm, worker: html }), /^UNSUPPORTED: .*the option worker/);
  const foreign = `${await serve()}/wasm/worker.js`;
  assert.match(await attempt({ wasm, worker: foreign }), /^UNSUPPORTED: .*the option worker/);
  assert.match(await attempt({ wasm, worker: "http://" }), /^INVALID: the option worker/);
});

/** Opens a store with the option `worker`. Returns "opened", or the error. */
const openWithWorker = (page: Page, worker: string) =>
  page.evaluate(
    (worker) =>
      norikv.open("shop", { worker }).then(
        (db) => db.close().then(() => "opened"),
        (error: unknown) => `${(error as NoriError).code}: ${(error as NoriError).message}`,
      ),
    worker,
  );

/** Makes the page's timers fire at once, until it calls `restoreTimers()`. */
const HURRY = `{
  const real = setTimeout;
  globalThis.setTimeout = (work) => real(work);
  globalThis.restoreTimers = () => void (globalThis.setTimeout = real);
}`;

test("a page names the option if the worker is another script", slow, async () => {
  const site = folder();
  cpSync(join(ROOT, "dist"), site, { recursive: true });
  const scripts = { throws: "document.title", echoes: "onmessage = (it) => postMessage(it.data)" };
  const page = await blankTab(browser, await serve(site));
  for (const [name, text] of Object.entries(scripts)) {
    writeFileSync(join(site, `${name}.js`), text);
    assert.match(await openWithWorker(page, `${name}.js`), /^UNSUPPORTED: .*the option worker/);
  }
  await page.evaluate(HURRY);
  assert.match(await openWithWorker(page, "browser.js"), /^UNSUPPORTED: .*the option worker/);
});

test("a worker may take any time to arrive", slow, async () => {
  const page = await blankTab(browser, await serve());
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => (release = resolve));
  await page.route("**/worker.js", (route) => released.then(() => route.continue()));
  await page.evaluate(HURRY);
  const requested = page.waitForRequest("**/worker.js");
  const outcome = openWithWorker(page, "wasm/worker.js");
  await requested;
  await page.evaluate(async () => {
    for (let turn = 0; turn < 100; turn++) await new Promise((resolve) => setTimeout(resolve));
  });
  await page.evaluate("restoreTimers()");
  release();
  assert.equal(await outcome, "opened");
});
