/** One seed, one hash: natively, in Node, in Chromium and under wasmtime. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";

import { initSync, run_seed, World } from "../pkg/norikv_web.js";
import type { SeedReport } from "../src/run/worker";
import { given, root } from "./serve.js";
import { click, sim, withRun } from "./support/run";

// The page's button runs 200 seeds, and `cargo xtask nightly` compares them all.
const SEEDS = Number(process.env.NORIKV_COMPARED_SEEDS ?? 20);
const reports = sim("--seeds", `1..${SEEDS}`);
const native = reports.map(({ trace_hash }) => trace_hash);
initSync({ module: readFileSync(join(root, "pkg/norikv_web_bg.wasm")) });

test("each faulty seed keeps every promise, and has a hash of its own", () => {
  assert.deepEqual(
    reports.filter(({ violation }) => violation !== null),
    [],
  );
  assert.equal(new Set(native).size, SEEDS);
});

test("Node and Chromium compute the native hashes", () =>
  withRun("#cluster?at=0", async (page) => {
    await click(page, "seed 42");
    await click(page, "Run 200 seeds here");
    // Node takes its turn while Chromium works.
    const lines = page.locator("nori-menu ol code");
    await lines.first().waitFor();
    const inNode = native.map(
      (_, nth) => (JSON.parse(run_seed(BigInt(nth + 1))) as SeedReport).trace_hash,
    );
    assert.deepEqual(inNode, native);
    await lines.nth(SEEDS - 1).waitFor({ timeout: SEEDS * 15_000 });
    assert.deepEqual((await lines.allTextContents()).slice(0, SEEDS), native);
  }));

test("wasmtime computes the native hashes", async (context) => {
  const [binary, components] = [
    given(context, "NORIKV_EDGE_BIN"),
    given(context, "NORIKV_COMPONENTS"),
  ];
  if (binary === null || components === null) return;
  const { stdout } = await promisify(execFile)(binary, [
    "sim",
    join(components, "norikv_sim.wasm"),
    `1..${SEEDS}`,
  ]);
  assert.deepEqual(stdout.match(/\b[0-9a-f]{16}\b/g), native);
});

test("stepping a `World` gives the hash of as many steps natively", () => {
  const world = new World(42n, 5);
  world.step(2_000);
  assert.equal(world.trace_hash(), sim("--seed", "42", "--steps", "2000")[0]?.trace_hash);
});
