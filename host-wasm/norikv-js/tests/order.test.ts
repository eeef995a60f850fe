/** The calls of all handles of a store take effect in the order in which they were made. */

import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { test } from "node:test";

import type * as api from "../js/node.ts";
import { blankTab, launch, serve } from "./support/browser.ts";
import { folder, open } from "./support/common.ts";

const commonJs = createRequire(import.meta.url)("../dist/cjs/node.cjs") as typeof api;

type Open = (name: string) => Promise<api.Database>;

/** Returns what the second handle reads. A page also runs it, so it uses nothing of this module. */
async function race(name: string, openFirst: Open = norikv.open, openSecond = openFirst) {
  const first = await openFirst(name);
  const calls: Promise<unknown>[] = [];
  const keepBusy = (db: api.Database) => {
    for (let at = 0; at < 200; at++) calls.push(db.put("other", ""), db.get("other"));
  };
  keepBusy(first);
  calls.push(first.put("reopened", "old"), first.close());
  const second = await openSecond(name);
  await second.put("reopened", "new");
  const third = await openFirst(name);
  keepBusy(third);
  calls.push(third.put("both", "old"), second.put("both", "new"));
  // These two calls of one handle must not share a message.
  calls.push(third.put("between", "old"));
  const between = second.get("between");
  calls.push(third.put("between", "new"));
  // A call that fails lets the next one go.
  calls.push(third.put("k".repeat(70_000), "").catch(() => undefined));
  await Promise.all(calls);
  const seen = [await second.get("reopened"), await second.get("both"), await between];
  await Promise.all([second.close(), third.close()]);
  return seen;
}

const IN_ORDER = ["new", "new", "old"];

test("handles keep their order in Node", async () => {
  assert.deepEqual(await race(folder(), open), IN_ORDER);
});

test("handles keep their order between ESM and CommonJS", async () => {
  assert.deepEqual(await race(folder(), open, commonJs.open), IN_ORDER);
});

test("handles keep their order in a page", { timeout: 120_000 }, async (context) => {
  const browser = await launch();
  context.after(() => browser.close());
  const page = await blankTab(browser, await serve());
  assert.deepEqual(await page.evaluate(race, "shop"), IN_ORDER);
});
