/** Several tabs, reloads, a full quota and missing APIs, in Chromium. */

import assert from "node:assert/strict";
import { after, test as untimed } from "node:test";

import type { Page } from "playwright-core";

import type { NoriError } from "../js/api.ts";
import { blankTab, launch, serve, tab } from "./support/browser.ts";

const browser = await launch();
after(() => browser.close());

/** The faults that these tests look for show as a tab that waits for ever. */
const test = (name: string, body: () => Promise<void>) => untimed(name, { timeout: 180_000 }, body);

const get = (page: Page, key: string) => page.evaluate((key) => db.get(key), key);

test("tabs that count together lose no increment when their owners close", async () => {
  const origin = await serve();
  const owners = [await tab(browser, origin), await tab(browser, origin)];
  const counters = [await tab(browser, origin), await tab(browser, origin)];
  const counting = counters.map((page) =>
    page.evaluate(async () => {
      let added = 0;
      while ((await db.get("stop")) === undefined) {
        const count = await db.get("count");
        if (await db.compareAndSet("count", count, String(Number(count ?? 0) + 1))) added++;
      }
      return added;
    }),
  );
  const [first] = counters as [Page];
  const advance = async () => {
    const before = Number((await get(first, "count")) ?? 0);
    while (Number((await get(first, "count")) ?? 0) < before + 20);
  };
  await advance();
  await owners[0]?.evaluate(() => db.close());
  await advance();
  await owners[1]?.close();
  await advance();
  await first.evaluate(() => db.put("stop", ""));
  const [a = 0, b = 0] = await Promise.all(counting);
  assert.equal(await get(first, "count"), String(a + b));
});

test("a write whose outcome is lost with its owner is not applied again", async () => {
  const origin = await serve();
  const [owner, other] = [await tab(browser, origin), await tab(browser, origin)];
  await owner
    .workers()[0]
    ?.evaluate(() => (BroadcastChannel.prototype.postMessage = () => undefined));
  const swapped = other.evaluate(() => db.compareAndSet("key", undefined, "first"));
  while ((await get(owner, "key")) === undefined);
  await owner.evaluate(() => db.put("key", "second"));
  await owner.close();
  assert.deepEqual([await swapped, await get(other, "key")], [true, "second"]);
  assert.deepEqual(await other.evaluate(() => db.keyspaces()), ["default"]);
});

test("a snapshot that ends with its owner says so", async () => {
  const origin = await serve();
  const [owner, other] = [await tab(browser, origin), await tab(browser, origin)];
  const snapshot = await other.evaluateHandle(() => db.snapshot());
  await other.evaluate(() => db.put("key", "later"));
  await owner.close();
  await other.evaluate(async () => {
    // The closing owner may still answer.
    while ((await navigator.locks.query()).pending?.length);
  });
  const read = (snapshot: ReturnType<typeof db.snapshot>) =>
    db.get("key", { snapshot }).catch((error: unknown) => (error as NoriError).code);
  assert.equal(await other.evaluate(read, snapshot), "SNAPSHOT_LOST");
});

test("a reload in the middle of writes never finds the store locked", async () => {
  const origin = await serve();
  const page = await tab(browser, origin);
  for (let round = 0; round < 6; round++) {
    await page.evaluate(async (round) => {
      await db.put("round", String(round));
      for (let at = 0; at < 500; at++) void db.put(`key${at}`, "v".repeat(20_000));
    }, round);
    await tab(browser, origin, page);
    assert.equal(await get(page, "round"), String(round));
  }
});

test("pages in the back/forward cache hold no tab up, and work when they return", async () => {
  const origin = await serve();
  const [owner, next] = [await tab(browser, origin), await tab(browser, origin)];
  const last = await tab(browser, origin);
  for (const page of [next, owner]) {
    await page.evaluate(() => {
      // Playwright cannot reach a page that comes back from the cache.
      onpageshow = async () => {
        await db.put(`back ${String(Math.random())}`, (await db.get("key")) ?? "");
      };
    });
    await page.goto(`${origin}/blank?other`);
  }
  await last.evaluate(() => db.put("key", "meanwhile"));
  for (const page of [next, owner]) await page.evaluate("void setTimeout(() => history.back())");
  const returned = () => last.evaluate(() => db.scan({ prefix: "back" }).toArray());
  while ((await returned()).length < 2);
  assert.deepEqual(
    (await returned()).map(([, value]) => value),
    ["meanwhile", "meanwhile"],
  );
});

test("a tab whose takeover has failed tries again", async () => {
  const origin = await serve();
  const [owner, other] = [await tab(browser, origin), await tab(browser, origin)];
  await owner.evaluate(() => db.put("key", "value"));
  const [worker] = other.workers();
  await worker?.evaluate(
    "void (navigator.storage.getDirectory = () => Promise.reject(Error('no')))",
  );
  await owner.evaluate(() => db.close());
  await assert.rejects(get(other, "key"), /could not take the store over/);
  await worker?.evaluate("delete navigator.storage.getDirectory");
  assert.equal(await get(other, "key"), "value");
});

test("a full quota is named, loses nothing, and ends with deletes", async () => {
  const origin = await serve();
  const page = await blankTab(browser, origin);
  const session = await browser.newCDPSession(page);
  await session.send("Storage.overrideQuotaForOrigin", { origin, quotaSize: 48 << 20 });
  await tab(browser, origin, page);
  const fill = (prefix: string) =>
    page.evaluate(async (prefix) => {
      for (let count = 0; ; count++) {
        const value = crypto.getRandomValues(new Uint8Array(50_000));
        try {
          await db.put(`${prefix}${count}`, value);
        } catch (error) {
          return { count, code: (error as NoriError).code };
        }
      }
    }, prefix);
  const count = () => page.evaluate(async () => (await db.scan({ bytes: true }).toArray()).length);
  const first = await fill("a");
  assert.equal(first.code, "QUOTA");
  assert.ok(first.count > 200, String(first.count));
  assert.equal(await count(), first.count);
  await tab(browser, origin, page);
  assert.equal(await count(), first.count);
  await page.evaluate(async () => {
    for await (const key of db.keys()) await db.delete(key);
  });
  const second = await fill("b");
  assert.ok(second.count > first.count / 2, `${second.count} after ${first.count}`);
  assert.equal(await count(), second.count);
});

test("without Web Locks, only a store in memory opens", async () => {
  const page = await blankTab(browser, await serve());
  await page.evaluate("delete Navigator.prototype.locks");
  await assert.rejects(page.evaluate("norikv.open('shop')"), /needs Web Locks.*memory: true/);
  const value = await page.evaluate(async () => {
    const db = await norikv.open("shop", { memory: true });
    await db.put("key", "value");
    return db.get("key");
  });
  assert.equal(value, "value");
});
