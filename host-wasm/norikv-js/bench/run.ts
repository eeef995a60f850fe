/** Compares the built package with IndexedDB and SQLite in one Chromium, and prints a table. */

import { join } from "node:path";

import { build } from "vite";

import { launch, serve } from "../tests/support/browser.ts";
import { folder, ROOT } from "../tests/support/common.ts";
import { digits, median } from "./figures.ts";

const ROUNDS = Number(process.argv[2] ?? 5);
const ENGINES = ["norikv", "IndexedDB", "SQLite"] as const;
const SIZE = "MB of the quota";

const outDir = folder();
await build({
  root: join(ROOT, "bench"),
  logLevel: "error",
  build: { outDir },
  worker: { format: "es" },
});
const browser = await launch();
const figures = new Map<string, number[][]>();
function record(name: string, engine: number, figure: number) {
  const row = figures.get(name) ?? ENGINES.map((): number[] => []);
  figures.set(name, row);
  row[engine]?.push(figure);
}

let sqlite = "";
for (let round = 0; round < ROUNDS; round++) {
  // Each store is new, under its own origin. Each round begins with another engine.
  const turns = [];
  for (const [engine, name] of ENGINES.entries()) {
    const page = await browser.newPage();
    await page.goto(`${await serve(outDir)}/index.html`);
    await page.evaluate((name) => window.bench.begin(name), name);
    if (name === "SQLite") sqlite = await page.title();
    turns.push({ engine, page });
  }
  turns.push(...turns.splice(0, round % turns.length));
  for (const name of (await turns[0]?.page.evaluate(() => window.bench.names)) ?? [])
    for (const { engine, page } of turns) {
      await page.bringToFront();
      record(name, engine, await page.evaluate((name) => window.bench.run(name), name));
    }
  for (const { engine, page } of turns) {
    record(SIZE, engine, (await page.evaluate(() => window.bench.end())) / 1e6);
    await page.close();
  }
}
console.log(
  `Chromium ${browser.browser()?.version() ?? ""}, SQLite ${sqlite}, medians of ${ROUNDS} rounds\n`,
);
await browser.close();

console.log(`| per second | ${ENGINES.join(" | ")} | ratio to best |\n|---|--:|--:|--:|--:|`);
for (const [name, row] of figures) {
  const [own = NaN, ...others] = row.map(median);
  const ratio = name === SIZE ? "" : (own / Math.max(...others)).toFixed(2);
  console.log(`| ${name} | ${[own, ...others].map(digits).join(" | ")} | ${ratio} |`);
}
