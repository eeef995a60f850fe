/** How stores give a site's quota back, in Chromium: by closing, by `compact` and by `destroy`. */

import assert from "node:assert/strict";
import { after, test as untimed } from "node:test";

import type { Page } from "playwright-core";

import { blankTab, launch, serve, tab } from "./support/browser.ts";

const browser = await launch();
after(() => browser.close());

const test = (name: string, body: () => Promise<void>) => untimed(name, { timeout: 180_000 }, body);

const MIB = 1 << 20;

const usage = (page: Page) =>
  page.evaluate(async () => (await navigator.storage.estimate()).usage ?? NaN);

/** Runs in a tab. Makes a closed store with `count` values of 64 KiB. */
async function makeStore([name, count]: readonly [string, number]) {
  const db = await norikv.open(name);
  for (let at = 0; at < count; at++)
    await db.put(String(at), crypto.getRandomValues(new Uint8Array(1 << 16)));
  await db.close();
}

/** Runs in a tab. Another part of the site takes the rest of `quota`. */
async function takeQuota(quota: number) {
  const root = await navigator.storage.getDirectory();
  const file = await root.getFileHandle("filler", { create: true });
  const stream = await file.createWritable();
  await stream.truncate(quota - ((await navigator.storage.estimate()).usage ?? NaN));
  await stream.close();
}

test("closed stores share one small reserve, which goes with the last of them", async () => {
  const page = await blankTab(browser, await serve());
  const names = ["a", "b", "c"];
  for (const name of names) await page.evaluate(makeStore, [name, 1] as const);
  assert.ok((await usage(page)) < 8 * MIB, String(await usage(page)));
  for (const name of names) await page.evaluate((name) => norikv.destroy(name), name);
  assert.equal(await usage(page), 0);
});

for (const count of [1, 200])
  test(`a closed store of ${count} values can be read and emptied on a full quota`, async () => {
    const origin = await serve();
    const page = await blankTab(browser, origin);
    const session = await browser.newCDPSession(page);
    await session.send("Storage.overrideQuotaForOrigin", { origin, quotaSize: 64 * MIB });
    await page.evaluate(makeStore, ["shop", count] as const);
    await page.evaluate(takeQuota, 64 * MIB);
    assert.ok((await usage(page)) > 64 * MIB - 4096, String(await usage(page)));
    await tab(browser, origin, page);
    const read = () => page.evaluate(async () => (await db.scan({ bytes: true }).toArray()).length);
    assert.equal(await read(), count);
    await page.evaluate(async () => {
      await db.clear({}, { sync: true });
      await db.compact();
      await db.close();
    });
    assert.ok(count === 1 || (await usage(page)) < 60 * MIB, String(await usage(page)));
    await tab(browser, origin, page);
    assert.equal(await read(), 0);
  });

test("a compaction goes on with the next owner", async () => {
  const origin = await serve();
  const [owner, other] = [await tab(browser, origin), await tab(browser, origin)];
  await other.evaluate(() => db.put("key", "value"));
  // The owner's answers are lost, so the compaction cannot end before the owner does.
  await owner
    .workers()[0]
    ?.evaluate(() => (BroadcastChannel.prototype.postMessage = () => undefined));
  const compacted = other.evaluate(() => db.compact().then(() => db.get("key")));
  await owner.close();
  assert.equal(await compacted, "value");
});

test("destroy refuses a store that any tab has open, and leaves other files", async () => {
  const origin = await serve();
  const [owner, other] = [await tab(browser, origin), await tab(browser, origin)];
  await owner.evaluate(async () => {
    await db.put("key", "value");
    await db.close();
    const root = await navigator.storage.getDirectory();
    await (await root.getDirectoryHandle("norikv-shop")).getFileHandle("notes", { create: true });
  });
  await assert.rejects(owner.evaluate("norikv.destroy('shop')"), /is open; close it/);
  assert.equal(await other.evaluate(() => db.get("key")), "value");
  const left = await other.evaluate(async () => {
    await db.close();
    await Promise.all([norikv.destroy("shop"), norikv.destroy("never opened")]);
    const root = await navigator.storage.getDirectory();
    const names = [];
    for await (const name of (await root.getDirectoryHandle("norikv-shop")).keys())
      names.push(name);
    return names;
  });
  assert.deepEqual(left, ["notes"]);
  await tab(browser, origin, owner);
  assert.deepEqual(await owner.evaluate(() => db.keys().toArray()), []);
});
