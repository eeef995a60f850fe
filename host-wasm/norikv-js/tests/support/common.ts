/** The built package, folders, and seeded random numbers. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import type * as api from "../../js/node.ts";

export const ROOT = fileURLToPath(new URL("../..", import.meta.url));
export const NODE_ENTRY = join(ROOT, "dist/node.js");
export const { destroy, NoriError, open } = (await import(NODE_ENTRY)) as typeof api;

const scratch = mkdtempSync(join(tmpdir(), "norikv-js-"));
process.on("exit", () => rmSync(scratch, { recursive: true, force: true, maxRetries: 10 }));

/** A new folder outside the checkout. */
export const folder = () => mkdtempSync(join(scratch, "it-"));

/** Runs `script` in a process that has the package as `norikv`, and `path`. Returns its output. */
export function inProcess(script: string, path: string, launcher = [process.execPath]): string {
  const head = `import * as norikv from ${JSON.stringify(NODE_ENTRY)}; const path = process.argv[1];`;
  const [program, ...args] = [...launcher, "--input-type=module", "-e", head + script, path];
  return execFileSync(program, args, { encoding: "utf8", timeout: 120_000 }).trim();
}

export function given(name: string): string {
  const value = process.env[name];
  assert.ok(value, `${name} is not set; cargo xtask test sets it`);
  return value;
}

/** Returns a function that draws whole numbers below its argument. */
export function seeded(seed: number) {
  return (below: number) => {
    seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((seed / 2 ** 32) * below);
  };
}
