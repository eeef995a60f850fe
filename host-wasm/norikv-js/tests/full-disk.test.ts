/** A directory on a small file system, in a mount namespace of its own. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

import { folder, NODE_ENTRY } from "./support/common.ts";

const SCRIPT = `
  const { open } = await import(${JSON.stringify(NODE_ENTRY)});
  async function fill(db) {
    for (let count = 0; ; count++) {
      const value = crypto.getRandomValues(new Uint8Array(50_000));
      const error = await db.put(String(count), value).catch((error) => error);
      if (error) return { count, code: error.code };
    }
  }
  let db = await open(process.argv[1]);
  const first = await fill(db);
  await db.close();
  db = await open(process.argv[1]);
  const kept = (await db.keys().toArray()).length;
  const snapshot = db.snapshot();
  await db.clear();
  // This compacts, but the snapshot keeps the space.
  await fill(db);
  snapshot.close();
  const second = await fill(db);
  await db.close();
  console.log(JSON.stringify({ first, kept, second }));`;

test("a full disk is named, loses nothing, and ends with deletes", () => {
  const line = 'mount -t tmpfs -o size=96m none "$1" && exec "$2" --input-type=module -e "$3" "$1"';
  const args = ["-rm", "sh", "-c", line, "sh", folder(), process.execPath, SCRIPT];
  const output = execFileSync("unshare", args, { encoding: "utf8" });
  interface Fill {
    count: number;
    code: string;
  }
  const { first, kept, second } = JSON.parse(output) as { first: Fill; kept: number; second: Fill };
  assert.deepEqual([first.code, second.code, kept], ["QUOTA", "QUOTA", first.count]);
  assert.ok(first.count > 100 && second.count > first.count / 2, output);
});
