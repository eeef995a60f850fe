/** The console stops following a prefix that changes faster than a visitor can read. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";

import type { Client } from "../src/live/keys/client";
import { Follower } from "../src/live/keys/follower";

/** Follows a watch that gives `count` puts of `size` bytes, `pauseMs` apart. */
async function follow(t: TestContext, count: number, size: number, pauseMs: number) {
  let [now, seen] = [0, 0];
  t.mock.method(performance, "now", () => now);
  const put = { type: "put", key: Uint8Array.of(1), value: new Uint8Array(size), version: "1-1" };
  function* puts() {
    for (let nth = 0; nth < count; nth++, now += pauseMs) yield put;
  }
  const watch = Object.assign(puts(), { close: () => undefined });
  const client = { watch: () => Promise.resolve(watch) } as unknown as Client;
  const follower = new Follower(client, new Uint8Array(), (key) => (seen += key ? 1 : 0));
  await setImmediate();
  return [seen, follower.error];
}

const STOPPED = "Keys are changing too quickly to display; watch a more specific prefix.";

test("it stops after 10,000 changes in 5 s", async (t) =>
  assert.deepEqual(await follow(t, 12_000, 1, 0.4), [10_000, STOPPED]));

test("it stops after 32 MiB in 5 s", async (t) =>
  assert.deepEqual(await follow(t, 40, 1 << 20, 100), [32, STOPPED]));

test("it follows any amount that comes slowly enough", async (t) => {
  assert.deepEqual(await follow(t, 12_000, 1, 0.6), [12_000, ""]);
  assert.deepEqual(await follow(t, 100, 1 << 20, 200), [100, ""]);
});
