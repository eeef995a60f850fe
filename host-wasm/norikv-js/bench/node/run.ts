/** Compares the built package with classic-level and better-sqlite3 in one Node, and prints a table. */

import { mkdtempSync, rmSync } from "node:fs";
import { cpus, tmpdir } from "node:os";
import { join } from "node:path";

import { digits, median } from "../figures.ts";
import { ENGINES, VERSIONS } from "./engines.ts";
import { stored, WORKLOADS } from "./workloads.ts";

const ROUNDS = Number(process.argv[2] ?? 5);
if (!Number.isInteger(ROUNDS) || ROUNDS < 1) throw new Error("give a number of rounds, as in 5");

const scratch = mkdtempSync(join(tmpdir(), "norikv-bench-"));
process.on("exit", () => rmSync(scratch, { recursive: true, force: true }));

const rows = Object.entries(WORKLOADS).map(([name, run]) => ({
  name,
  run,
  figures: Object.keys(ENGINES).map((): number[] => []),
}));

// Round 0 warms the compilers up, and does not count.
for (let round = 0; round <= ROUNDS; round++) {
  // The stores take turns, each alone: an open one would do its background work in another's time.
  const turns = [...Object.values(ENGINES).entries()];
  turns.push(...turns.splice(0, round % turns.length));
  for (const [column, open] of turns) {
    const folder = mkdtempSync(join(scratch, "store-"));
    const engine = await open(folder);
    globalThis.gc?.();
    for (const { run, figures } of rows) {
      const figure = await run(engine);
      if (round > 0) figures[column]?.push(figure);
    }
    await engine.close();
    rmSync(folder, { recursive: true });
  }
}

const machine = `${cpus().length} cores of ${cpus()[0]?.model ?? "an unknown processor"}`;
console.log(`Node ${process.versions.node}, ${VERSIONS.join(", ")}, ${machine}`);
console.log(`${digits(stored.length)} keys in ${tmpdir()}, medians of ${ROUNDS} rounds\n`);
console.log(`| per second | ${Object.keys(ENGINES).join(" | ")} | ratio to best |`);
console.log("|---|--:|--:|--:|--:|--:|");
for (const { name, figures } of rows) {
  const medians = figures.map(median);
  const [own = NaN, , ...peers] = medians;
  const ratio = (own / Math.max(...peers)).toFixed(2);
  console.log(`| ${name} | ${medians.map(digits).join(" | ")} | ${ratio} |`);
}
