/** Three tabs write, while tabs are closed and the browser is killed. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import type { BrowserContext, Page } from "playwright-core";

import { launch, serve, tab } from "./support/browser.ts";
import { folder, seeded } from "./support/common.ts";

const KILLS = Number(process.env.NORIKV_KILLS ?? 4);

/** Runs in a tab. It writes batches of three keys, and counts each; a repeated count would fail. */
async function write(writer: string) {
  for (let n = 0; ; n++) {
    const value = Array.from({ length: 1 + (n % 7) * 20 }, (_, at) => Math.sin(n + at)).join();
    const keys = ["a", "b", "c"].map((part) => `${writer}/${part}/${n}`);
    await db.batch(
      keys.map((key) => ({ type: "put", key, value })),
      { sync: n % 50 === 0 },
    );
    console.log(`${writer} batches ${n + 1}`);
    if (!(await db.compareAndSet(writer, n ? String(n) : undefined, String(n + 1))))
      throw new Error(`count ${n} of ${writer} was lost, or applied twice`);
    console.log(`${writer} counts ${n + 1}`);
  }
}

/** Runs in a tab. Returns what `writer` has stored, and fails on a gap or a partial batch. */
async function read(writer: string) {
  const stored = new Map(await db.scan({ prefix: `${writer}/` }).toArray());
  const batches = Math.ceil(stored.size / 3);
  for (let n = 0; n < batches; n++) {
    const value = Array.from({ length: 1 + (n % 7) * 20 }, (_, at) => Math.sin(n + at)).join();
    if (["a", "b", "c"].some((part) => stored.get(`${writer}/${part}/${n}`) !== value))
      throw new Error(`batch ${n} of ${writer} is not whole`);
  }
  return { batches, counts: Number((await db.get(writer)) ?? 0) };
}

/** Kills all processes of the browser at once. */
async function killer(browser: BrowserContext) {
  const session = await browser.browser()?.newBrowserCDPSession();
  const { processInfo = [] } = (await session?.send("SystemInfo.getProcessInfo")) ?? {};
  const id = processInfo.find(({ type }) => type === "browser")?.id;
  assert.ok(id);
  return async () => {
    const closed = browser.waitForEvent("close");
    process.kill(-id, "SIGKILL");
    await closed;
  };
}

test(`every resolved write is there after ${KILLS} kills`, async (context) => {
  const [origin, profile, draw] = [await serve(), folder(), seeded(35)];
  const resolved = new Map<string, { batches: number; counts: number }>();
  const failures: string[] = [];
  const check = async (page: Page, prefix: string) => {
    for (const [writer, least] of resolved) {
      if (!writer.startsWith(prefix)) continue;
      const stored = await page.evaluate(read, writer);
      const isKept = stored.batches >= least.batches && stored.counts >= least.counts;
      assert.ok(isKept, JSON.stringify({ writer, least, stored }));
    }
  };
  const start = async (page: Page, writer: string) => {
    const progress = { batches: 0, counts: 0 };
    resolved.set(writer, progress);
    page.on("console", (message) => {
      const [name, what, count] = message.text().split(" ");
      if (name === writer) progress[what as "counts"] = Number(count);
    });
    const begun = page.waitForEvent("console");
    page.evaluate(write, writer).catch((error: unknown) => {
      if (!/has been closed|Target (crashed|closed)/.test(String(error)))
        failures.push(String(error));
    });
    await begun;
    return page;
  };

  for (let round = 0; round <= KILLS; round++) {
    const browser = await launch(profile);
    const kill = await killer(browser);
    try {
      const first = await tab(browser, origin, browser.pages()[0]);
      await check(first, round < KILLS ? `${round - 1}.` : "");
      if (round === KILLS) break;
      const tabs = [first, ...(await Promise.all([tab(browser, origin), tab(browser, origin)]))];
      await Promise.all(tabs.map((page, at) => start(page, `${round}.${at}`)));
      await sleep(draw(300));
      // The first tab owns the store.
      await tabs[draw(3) ? 0 : 1 + draw(2)]?.close();
      await sleep(draw(300));
    } finally {
      await kill();
    }
    assert.deepEqual(failures, []);
  }
  const writes = [...resolved.values()].reduce((sum, it) => sum + it.batches + it.counts, 0);
  assert.ok(writes >= 3 * KILLS);
  context.diagnostic(`${writes} resolved writes, ${KILLS} closed tabs, ${KILLS} killed browsers`);
});
