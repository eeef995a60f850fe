/** The durable component, transpiled by jco, in Node on a real directory. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";

import { transpileBytes, writeFiles } from "@bytecodealliance/jco-transpile";

import { given, root } from "./serve.js";

/** Counts and prints for ever. The values make it flush and compact. */
const COUNTER = `
  import { writeSync } from "node:fs";
  import { _setPreopens } from "@bytecodealliance/preview2-shim/filesystem";
  import * as norikv from "./store.js";
  _setPreopens({ "/": "data" });
  const bucket = norikv["wasi:keyvalue/store@0.2.0-draft2"].open("");
  for (;;) {
    const count = norikv["wasi:keyvalue/atomics@0.2.0-draft2"].increment(bucket, "count", 1n);
    writeSync(1, count + "\\n");
    bucket.set("value" + (count % 50n), crypto.getRandomValues(new Uint8Array(30_000)));
  }`;

test("jco's component counts in a directory through kill -9", async (context) => {
  const components = given(context, "NORIKV_COMPONENTS");
  if (components === null) return;
  const outDir = await mkdtemp(join(tmpdir(), "norikv-jco-"));
  context.after(() => rm(outDir, { recursive: true }));
  const component = await readFile(join(components, "norikv_store_fs.wasm"));
  await writeFiles((await transpileBytes(component, { name: "store", outDir })).files);
  await writeFile(join(outDir, "package.json"), '{ "type": "module" }');
  await symlink(join(root, "node_modules"), join(outDir, "node_modules"));
  await mkdir(join(outDir, "data"));

  let last = 0;
  for (let run = 0; run < 3; run++) {
    const node = spawn(process.execPath, ["--input-type=module", "-e", COUNTER], {
      cwd: outDir,
      stdio: ["ignore", "pipe", "inherit"],
    });
    const [ended, counts] = [once(node, "close"), new Array<number>()];
    for await (const line of createInterface(node.stdout))
      if (counts.push(Number(line)) === 100) node.kill("SIGKILL");
    assert.deepEqual(await ended, [null, "SIGKILL"]);
    // The kill may come between an increment and its line.
    assert.ok([last + 1, last + 2].includes(counts[0] ?? 0), `${counts[0] ?? 0} after ${last}`);
    last = counts.at(-1) ?? 0;
  }
  assert.ok((await readdir(join(outDir, "data"))).some((name) => name.endsWith(".sst")));
});
