/** A user's project outside the checkout, and what its pages print. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

import type { BrowserContext } from "playwright-core";

import { folder } from "./common.ts";

export function newProject() {
  const project = join(folder(), "project");
  mkdirSync(project);
  const env: NodeJS.ProcessEnv = { ...process.env, NO_COLOR: "1", NEXT_TELEMETRY_DISABLED: "1" };
  const write = (name: string, text: string) => {
    mkdirSync(dirname(join(project, name)), { recursive: true });
    writeFileSync(join(project, name), text);
  };
  /** Returns the lines that the program prints. */
  const run = (program: string, ...args: string[]) =>
    execFileSync(program, args, { cwd: project, encoding: "utf8", env, stdio: "pipe" })
      .trim()
      .split("\n");
  return { project, env, write, run };
}

/** What the development server of Next.js logs by itself. */
const NEXT_LOG = /^\[(HMR|Fast Refresh)\]/;

/** The page at `url` must log `expected`, and throw nothing meanwhile. */
export async function expectLog(browser: BrowserContext, url: string, expected: unknown[]) {
  const page = await browser.newPage();
  const lines: string[] = [];
  const printed = new Promise((resolve, reject) => {
    page.on("pageerror", reject).on("console", (message) => {
      if (message.type() !== "log" || NEXT_LOG.test(message.text())) return;
      if (lines.push(message.text()) === expected.length) resolve(lines);
    });
  });
  try {
    assert.deepEqual((await Promise.all([printed, page.goto(url)]))[0], expected);
  } finally {
    await page.close();
  }
}

/** TypeScript that must compile with any setting of `module`, and with the DOM's types. */
export const ORDINARY_TYPESCRIPT = `
  import { type Database, open } from "norikv";
  import { NoriLevel } from "norikv/level";
  export async function use(db: Database) {
    const text: string | undefined = await db.get("key");
    const entries: [string, Uint8Array][] = await db.scan({ bytes: "values" }).toArray();
    const logo = await db.get("logo", { bytes: true });
    const blobs = [logo && new Blob([logo]), new Blob(await db.keys({ bytes: true }).toArray())];
    const level = new NoriLevel<string, number>("it");
    await level.put("ada", 1815, { sync: true });
    const born: number | undefined = await level.get("ada");
    // @ts-expect-error A number is no value.
    await db.put("key", 7);
    return [text, entries, blobs, born, await open("it", { worker: new URL("http://it") })];
  }`;
