/** What each runtime does with the built package. It is sent as text, so it uses no outer name. */

import type * as Package from "../../src/core.ts";

export async function tour({ Client, text }: typeof Package, prefix: string): Promise<string> {
  const db = new Client();
  const watch = await db.watch(prefix);
  await db.put(`${prefix}/..`, Uint8Array.of(0, 255));
  const seen: unknown[] = [await db.get(`${prefix}/..`), await db.incr(`${prefix}/n`, 2n ** 62n)];
  for await (const event of watch) {
    seen.push(event.type);
    break;
  }
  const lock = await db.lock(`${prefix}.lock`);
  seen.push(await db.lock(`${prefix}.lock`, { waitMs: 100 }));
  await lock.release();
  for await (const { key, folder } of db.scan({ prefix, delimiter: "/" })) {
    seen.push(text(key).slice(prefix.length), folder);
  }
  seen.push(await db.compareAndSet(`${prefix}/n`, undefined, ""), await db.deleteRange({ prefix }));
  const once = { idempotencyKey: prefix };
  seen.push(await db.incr(`${prefix}/n`, 1, once), await db.incr(`${prefix}/n`, 1, once));
  await db.compareAndSet(`${prefix}/n`, "1", "2", { ttlMs: 600_000 });
  seen.push(await db.deleteRange({ prefix, dryRun: true }));
  seen.push(typeof (await db.getEntry(`${prefix}/n`, { consistency: "follower" }))?.expiresAtMs);
  await db.put("..", "dots");
  seen.push(text(await db.get("..")));
  // A lock that is still held must not keep the process alive.
  await db.lock(`${prefix}.lock`);
  return seen.map(String).join(" ");
}

export const EXPECTED = `0,255 ${2n ** 62n} put undefined / true false 2 1 1 1 number dots`;

/** Bun's `fetch` allows 256 requests at once. */
export async function putBesideWatches({ Client }: typeof Package): Promise<number> {
  const db = new Client();
  const watches = [];
  while (watches.length < 270) {
    watches.push(...(await Promise.all(Array.from({ length: 90 }, () => db.watch("room/")))));
  }
  await db.put("beside", "v");
  for (const watch of watches) watch.close();
  return watches.length;
}
