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

/** Another program fills the disk, so that the log is the first to find no room. */
const TAKEN = `
  const { open } = await import(${JSON.stringify(NODE_ENTRY)});
  const { rmSync, writeFileSync } = await import("node:fs");
  const [store, other] = [process.argv[1] + "/store", process.argv[1] + "/other"];
  let db = await open(store);
  await db.put("first", "value");
  try {
    writeFileSync(other, new Uint8Array(100 << 20));
  } catch {}
  const outcomes = [];
  for (const key of ["a", "b", "c"]) {
    const value = crypto.getRandomValues(new Uint8Array(50_000));
    outcomes.push([key, await db.put(key, value).then(() => "stored", (error) => error.code)]);
  }
  const before = await db.keys().toArray();
  rmSync(other);
  await db.close();
  db = await open(store);
  console.log(JSON.stringify({ outcomes, before, after: await db.keys().toArray() }));
  await db.close();`;

function onSmallDisk(script: string): string {
  const line = 'mount -t tmpfs -o size=96m none "$1" && exec "$2" --input-type=module -e "$3" "$1"';
  const args = ["-rm", "sh", "-c", line, "sh", folder(), process.execPath, script];
  return execFileSync("unshare", args, { encoding: "utf8" });
}

test("a put that was refused for lack of room does not appear later", () => {
  const output = onSmallDisk(TAKEN);
  const { outcomes, before, after } = JSON.parse(output) as {
    outcomes: [string, string][];
    before: string[];
    after: string[];
  };
  assert.equal(outcomes.at(-1)?.[1], "QUOTA", output);
  const stored = outcomes.filter(([, outcome]) => outcome !== "QUOTA").map(([key]) => key);
  assert.deepEqual(before, [...stored, "first"], output);
  assert.deepEqual(after, before, output);
});

test("a full disk is named, loses nothing, and ends with deletes", () => {
  const output = onSmallDisk(SCRIPT);
  interface Fill {
    count: number;
    code: string;
  }
  const { first, kept, second } = JSON.parse(output) as { first: Fill; kept: number; second: Fill };
  assert.deepEqual([first.code, second.code, kept], ["QUOTA", "QUOTA", first.count]);
  assert.ok(first.count > 100 && second.count > first.count / 2, output);
});
