/**
 * What the saved stores of the releases hold. Never change it.
 *
 * Pages run these functions from their text, so they use nothing outside their bodies.
 */

import type { Database } from "../../js/api.ts";

/** Leaves tables, a log with unflushed writes, keyspaces, tombstones and expiry times. */
export async function fill(db: Database) {
  for (let number = 1000; number < 2500; number++)
    await db.put(`key${number}`, String(number).repeat(1000));
  await db.clear({ gte: "key1100", lt: "key1200" });
  await db.delete("key1000");
  await db.put(new Uint8Array([0, 255]), new Uint8Array([255, 0]));
  await db.put("expired", "yes", { ttlMs: 1 });
  await db.put("expires", "in a century", { ttlMs: 100 * 365 * 86_400_000 });
  await db.keyspace("orders").put("größe", "\uFEFF大", { sync: true });
}

/** Throws unless `db` holds what `fill` wrote. */
export async function check(db: Database) {
  const expected = [["expires", "in a century"]];
  for (let number = 1001; number < 2500; number++)
    if (number < 1100 || number >= 1200)
      expected.push([`key${number}`, String(number).repeat(1000)]);
  const found = [
    await db.scan({ gte: "a" }).toArray(),
    await db.scan({ lt: "a", bytes: true }).toArray(),
    await db.keyspace("orders").scan().toArray(),
  ];
  const binary = [new Uint8Array([0, 255]), new Uint8Array([255, 0])];
  const wanted = [expected, [binary], [["größe", "\uFEFF大"]]];
  if (JSON.stringify(found) !== JSON.stringify(wanted)) throw new Error("the content differs");
}
