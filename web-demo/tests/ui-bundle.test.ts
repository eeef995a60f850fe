/** The console's bundle, which is checked in. This test needs neither a browser nor a server. */

import assert from "node:assert/strict";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";

import { build } from "vite";

import { CHECKED_IN } from "../vite.ui.config";
import { root } from "./serve.js";

const GZIP_BYTES_MAX = 60_000;

test("the bundle in the server is current and small", async (t) => {
  const outDir = join(root, "test-output", "ui");
  await build({ configFile: join(root, "vite.ui.config.ts"), logLevel: "warn", build: { outDir } });
  const files = await readdir(outDir);
  assert.deepEqual(await readdir(CHECKED_IN), files);
  let bytes = 0;
  for (const file of files) {
    const built = await readFile(join(outDir, file));
    assert.ok(
      built.equals(await readFile(join(CHECKED_IN, file))),
      `${file} is stale; run \`npm run ui\` in web-demo`,
    );
    bytes += gzipSync(built).length;
  }
  t.diagnostic(`${bytes} bytes with gzip`);
  assert.ok(bytes <= GZIP_BYTES_MAX);
});
