/**
 * Saves a Node store and a browser store of a release, neither of them closed:
 * `CHROMIUM=… npx tsx tests/released/save.ts DIST FOLDER`. DIST is the `dist` of the release's package.
 */

import { readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";

import type * as api from "../../js/browser.ts";
import { blankTab, launch, serve, tab } from "../support/browser.ts";
import { folder } from "../support/common.ts";
import { fill } from "./content.ts";
import { save, type Saved } from "./saved.ts";

const [dist = "", out = ""] = process.argv.slice(2).map((path) => resolve(path));

const path = folder();
const { open } = (await import(join(dist, "node.js"))) as typeof api;
await fill(await open(path));
const files: Saved = {};
// The reserve holds only random bytes.
for (const name of readdirSync(path))
  if (name !== "norikv.reserve") files[name] = readFileSync(join(path, name), "base64");
save(join(out, "node.json.br"), files);

const [profile, origin] = [folder(), await serve(dist)];
const writing = await launch(profile);
await tab(writing, origin);
// Writes through another tab's worker leave a receipt.
await (await tab(writing, origin)).evaluate(`(${fill.toString()})(db)`);
await writing.close();

const reading = await launch(profile);
const page = await blankTab(reading, origin);
const stored = await page.evaluate(async () => {
  const root = await navigator.storage.getDirectory();
  const files: Saved = {};
  for await (const entry of (await root.getDirectoryHandle("norikv-shop")).values()) {
    if (entry.kind !== "file" || entry.name === "reserve") continue;
    const bytes = new Uint8Array(await (await entry.getFile()).arrayBuffer());
    files[entry.name] = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
  }
  return files;
});
save(join(out, "browser.json.br"), stored);
await reading.close();
