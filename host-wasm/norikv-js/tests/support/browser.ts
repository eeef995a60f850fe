/** Chromium with a profile on the disk, and a server of files on loopback. */

import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join } from "node:path";

import { type BrowserContext, chromium, type Page } from "playwright-core";

import type * as api from "../../js/browser.ts";
import { folder, given, ROOT } from "./common.ts";

declare global {
  var norikv: typeof api;
  var db: api.Database;
}

const TYPES: Record<string, string> = { ".js": "text/javascript", ".wasm": "application/wasm" };

/**
 * Serves `root` under a new origin, with no special headers. `/blank` is an empty page, and `/logout`
 * clears the site's data.
 */
export async function serve(root = join(ROOT, "dist")): Promise<string> {
  const server = createServer((request, response) => {
    const { pathname } = new URL(request.url ?? "/", "http://localhost");
    if (pathname === "/logout")
      return void response.writeHead(200, { "clear-site-data": '"storage"' }).end();
    const type = { "content-type": TYPES[extname(pathname)] ?? "text/html" };
    (pathname === "/blank" ? Promise.resolve("") : readFile(join(root, pathname))).then(
      (body) => response.writeHead(200, type).end(body),
      () => response.writeHead(404).end(),
    );
  });
  server.on("connection", (socket) => socket.unref());
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve).unref());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export async function launch(profile = folder()): Promise<BrowserContext> {
  const browser = await chromium.launchPersistentContext(profile, {
    executablePath: given("CHROMIUM"),
    args: ["--disable-gpu"],
    ignoreDefaultArgs: ["--disable-back-forward-cache"],
  });
  browser.setDefaultTimeout(60_000);
  // tsx wraps the functions that the tests pass to a page in this helper.
  await browser.addInitScript("globalThis.__name = (it) => it");
  return browser;
}

/** A tab that has the package as `norikv`. */
export async function blankTab(browser: BrowserContext, origin: string, page?: Page) {
  page ??= await browser.newPage();
  await page.goto(`${origin}/blank`);
  await page.evaluate("import('/browser.js').then((it) => void (globalThis.norikv = it))");
  return page;
}

/** A tab that has the origin's store open as `db`. */
export async function tab(browser: BrowserContext, origin: string, page?: Page) {
  page = await blankTab(browser, origin, page);
  await page.evaluate(async () => void (globalThis.db = await norikv.open("shop")));
  return page;
}
