/** Runs `dist` in each runtime against `norikv dev`. `NORIKV_BIN` and `CHROMIUM` name the programs. */

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { after, before, test } from "node:test";
import { promisify } from "node:util";

import { chromium } from "playwright-core";

import { EXPECTED, tour } from "./tour.ts";

const { NORIKV_BIN, CHROMIUM, PATH } = process.env;
assert.ok(NORIKV_BIN && CHROMIUM, "set NORIKV_BIN and CHROMIUM to the paths of these programs");

const folder = mkdtempSync(join(tmpdir(), "norikv-client-"));
const data = join(folder, "data");
const dev = spawn(NORIKV_BIN, ["dev", "--nodes", "1", "--groups", "2", "--data-dir", data], {
  env: { PATH },
  stdio: ["ignore", "pipe", "inherit"],
});
const exited = once(dev, "exit");
let origin = "";

before(async () => {
  for await (const line of createInterface({ input: dev.stdout })) {
    origin = /(http:\S+)\/ui/.exec(line)?.[1] ?? "";
    if (origin) break;
  }
  assert.ok(origin, "`norikv dev` ended before it was ready");
  dev.stdout.resume();
});

after(async () => {
  dev.kill("SIGINT");
  await exited;
  rmSync(folder, { recursive: true });
});

const RUNTIMES = {
  node: [process.execPath, "--input-type=module", "--eval"],
  deno: [resolve("tests/runtimes/node_modules/.bin/deno"), "eval"],
  bun: [resolve("tests/runtimes/node_modules/.bin/bun"), "--eval"],
};

for (const [name, [program = "", ...flags]] of Object.entries(RUNTIMES)) {
  const run = async (expression: string, variables: Record<string, string>) => {
    const script = `import * as pkg from "norikv-client"; console.log(await ${expression});`;
    const env = { PATH, HOME: folder, DENO_NO_UPDATE_CHECK: "1", DO_NOT_TRACK: "1", ...variables };
    const ran = await promisify(execFile)(program, [...flags, script], { env, timeout: 120_000 });
    return ran.stdout.trim();
  };

  test(`${name} finds the folder of dev, and uses TLS`, async () => {
    const variables = { NORIKV_DATA_DIR: data, NORIKV_CA: join(data, "authority/ca.crt") };
    assert.equal(await run(`(${String(tour)})(pkg, "${name}")`, variables), EXPECTED);
  });

  test(`${name} refuses a node of another authority`, async () => {
    const other = join(folder, name);
    await promisify(execFile)(NORIKV_BIN, ["init", "--nodes", "127.0.0.1:1", "--out", other]);
    const variables = { NORIKV_DATA_DIR: data, NORIKV_CA: join(other, "authority/ca.crt") };
    const put = `new pkg.Client(undefined, { timeoutMs: 2000 }).put("k", "v").catch(String)`;
    assert.match(
      await run(put, variables),
      /unreachable: https:.*(certificate|issuer|signature)[^;]*\(applied/i,
    );
  });
}

test("Chromium runs the core against its own origin, over plain HTTP", async (t) => {
  const browser = await chromium.launch({ executablePath: CHROMIUM });
  t.after(() => browser.close());
  const page = await browser.newPage();
  await page.route(`${origin}/page/**`, (route) => {
    const file = route.request().url().slice(`${origin}/page/`.length);
    const body = file ? readFileSync(join("dist/esm", file)) : "";
    return route.fulfill({ body, contentType: file ? "text/javascript" : "text/html" });
  });
  await page.goto(`${origin}/page/`);
  // Loopback is a secure context. A page from another machine lacks these.
  await page.evaluate("delete Crypto.prototype.randomUUID; delete Crypto.prototype.subtle");
  const script = `import("/page/core.js").then((pkg) => (${String(tour)})(pkg, "chromium"))`;
  assert.equal(await page.evaluate(script), EXPECTED);
});
