/** A store whose files are removed or taken while it is open acknowledges nothing more. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";

import type { Page } from "playwright-core";

import type { NoriError } from "../js/api.ts";
import { launch, serve, tab } from "./support/browser.ts";
import { folder, inProcess, open } from "./support/common.ts";

const CLOSED = { code: "CLOSED", message: /open it again/ };

const REMOVALS: Record<string, (path: string) => void> = {
  removed: (path) => rmSync(path, { recursive: true }),
  moved: (path) => renameSync(path, `${path}.old`),
};

for (const [how, remove] of Object.entries(REMOVALS))
  test(`a store whose directory was ${how} fails, and spares its successor`, async () => {
    const path = join(folder(), "store");
    const first = await open(path);
    await first.put("first", "1");
    remove(path);
    const second = await open(path);
    await second.put("second", "2", { sync: true });
    const files = readdirSync(path);
    await assert.rejects(first.put("lost", "x".repeat(3 << 20)), CLOSED);
    await assert.rejects(first.get("first"), CLOSED);
    await first.close();
    assert.deepEqual(readdirSync(path), files);
    await second.close();
    const third = await open(path);
    assert.deepEqual(await third.keys().toArray(), ["second"]);
    await third.close();
  });

test("a store fails when its files are removed from its directory", async () => {
  for (const pattern of [/./, /\.log$/]) {
    const path = folder();
    const db = await open(path);
    for (const name of readdirSync(path)) if (pattern.test(name)) rmSync(join(path, name));
    await assert.rejects(db.put("key", "lost", { sync: true }), CLOSED);
    await db.close();
  }
});

test("a store fails when its files are restored under their names", async () => {
  const path = folder();
  const db = await open(path);
  for (const name of readdirSync(path).filter((name) => name !== "lock")) {
    const saved = readFileSync(join(path, name));
    rmSync(join(path, name));
    writeFileSync(join(path, name), saved);
  }
  await assert.rejects(db.put("key", "lost", { sync: true }), CLOSED);
  await db.close();
});

test("a store goes on without its file lock, but not with another one", async () => {
  const path = folder();
  const db = await open(path);
  rmSync(join(path, "lock"));
  assert.equal(
    inProcess("console.log((await norikv.open(path).catch((it) => it)).code)", path),
    "LOCKED",
  );
  await db.put("kept", "1", { sync: true });
  // An earlier release opens the store so.
  rmSync(join(path, "lock"));
  writeFileSync(join(path, "lock"), "");
  await assert.rejects(db.put("lost", "2"), CLOSED);
  await db.close();
  const again = await open(path);
  assert.deepEqual(await again.keys().toArray(), ["kept"]);
  await again.close();
});

test("an earlier release, which locks only the file, keeps a store out", async () => {
  const path = folder();
  const holder = spawn("flock", [join(path, "lock"), "cat"]);
  holder.stdin.write("locked\n");
  await once(holder.stdout, "data");
  await assert.rejects(open(path), { code: "LOCKED" });
  holder.stdin.end();
  await once(holder, "close");
  await (await open(path)).close();
});

const browser = await launch();
after(() => browser.close());

/** The faults that these tests look for show as a tab that waits for ever. */
const slow = { timeout: 120_000 };

const logOut = (page: Page) => page.evaluate(async () => (await fetch("/logout")).status);

/** The code with which a synced put fails. */
const put = (page: Page) =>
  page.evaluate(() =>
    db.put("late", "1", { sync: true }).catch((error: unknown) => (error as NoriError).code),
  );

const keys = (page: Page) => page.evaluate(() => db.keys().toArray());

test("after the site's data is cleared, every tab fails, and closes", slow, async () => {
  const origin = await serve();
  const [owner, other] = [await tab(browser, origin), await tab(browser, origin)];
  await owner.evaluate(() => db.put("before", "1"));
  await logOut(owner);
  assert.deepEqual([await put(other), await put(owner)], ["CLOSED", "CLOSED"]);
  await assert.rejects(keys(owner), /the site's data was cleared/);
  for (const page of [owner, other]) await page.evaluate(() => db.close());
  assert.deepEqual(await keys(await tab(browser, origin)), []);
});

test("a store closes although it has not noticed the clearing yet", slow, async () => {
  const page = await tab(browser, await serve());
  await page.evaluate(() => db.put("before", "1"));
  await logOut(page);
  await page.evaluate(() => db.close());
});

test("tabs of a cleared store neither take over nor join its successor", slow, async () => {
  const origin = await serve();
  const [owner, other] = [await tab(browser, origin), await tab(browser, origin)];
  await logOut(owner);
  await owner.close();
  const successor = await tab(browser, origin);
  await successor.evaluate(() => db.put("new", "1", { sync: true }));
  assert.equal(await put(other), "CLOSED");
  assert.deepEqual(await keys(successor), ["new"]);
});

test("a store that is opened after the clearing works beside the old owner", slow, async () => {
  const origin = await serve();
  const owner = await tab(browser, origin);
  await logOut(owner);
  const successor = await tab(browser, origin);
  assert.deepEqual([await put(successor), await put(owner)], [undefined, "CLOSED"]);
  await successor.close();
  assert.deepEqual(await keys(await tab(browser, origin)), ["late"]);
});
