/** Runs `dist` in each runtime against `norikv dev`. `NORIKV_BIN` and `CHROMIUM` name the programs. */

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { after, before, test } from "node:test";
import { promisify } from "node:util";

import { chromium } from "playwright-core";

import { node, refuse, written } from "../mock.ts";
import { EXPECTED, putBesideWatches, tour } from "./tour.ts";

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
    const script = `import * as pkg from "norikv-client"; console.log(String(await ${expression}));`;
    const env = { PATH, HOME: folder, DENO_NO_UPDATE_CHECK: "1", DO_NOT_TRACK: "1", ...variables };
    const ran = await promisify(execFile)(program, [...flags, script], { env, timeout: 120_000 });
    return ran.stdout.trim();
  };

  test(`${name} finds the folder of dev, and uses TLS`, async () => {
    const variables = { NORIKV_DATA_DIR: data, NORIKV_CA: join(data, "authority/ca.crt") };
    assert.equal(await run(`(${String(tour)})(pkg, "${name}")`, variables), EXPECTED);
  });

  test(`${name} serves a call beside 270 watches`, async () => {
    assert.equal(await run(`(${String(putBesideWatches)})(pkg)`, { NORIKV_DATA_DIR: data }), "270");
  });

  test(`${name} takes no proxy from the environment`, async (t) => {
    const [proxy, target] = [await node(t, refuse("forbidden")), await node(t, written(1))];
    const url = `http://${proxy.endpoint}`;
    const variables = { HTTP_PROXY: url, http_proxy: url, NODE_USE_ENV_PROXY: "1" };
    assert.equal(await run(`new pkg.Client("${target.endpoint}").put("k", "v")`, variables), "1-1");
    assert.equal(proxy.seen.length, 0);
  });

  test(`${name} accepts a certificate only for the cluster's name or the address`, async (t) => {
    const openssl = (command: string) =>
      promisify(execFile)("openssl", command.split(" "), { cwd: folder });
    const create = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";
    await openssl(`${create} -subj /CN=ca -keyout ca.key -out ca.crt`);
    for (const [subject, expected] of [
      ["DNS:cluster.norikv", /^7$/],
      ["IP:127.0.0.1", /^7$/],
      ["DNS:other.invalid", /^unreachable/],
    ] as const) {
      const extensions = `-addext subjectAltName=${subject} -addext basicConstraints=CA:FALSE`;
      await openssl(
        `${create} -subj /CN=node -CA ca.crt -CAkey ca.key ${extensions} -keyout key -out cert`,
      );
      const [key, cert] = ["key", "cert"].map((file) => readFileSync(join(folder, file)));
      const server = createServer({ key, cert }, (_, response) => response.end('{"count":7}'));
      await once(server.listen(0, "127.0.0.1"), "listening");
      t.after(() => server.close());
      const { port } = server.address() as AddressInfo;
      const timeoutMs = subject.endsWith("invalid") ? 2000 : 30_000;
      const count = `new pkg.Client("127.0.0.1:${port}", { timeoutMs: ${timeoutMs} }).count().catch((error) => error.message)`;
      assert.match(await run(count, { NORIKV_CA: join(folder, "ca.crt") }), expected, subject);
    }
  });

  test(`${name} refuses a node of another authority`, async () => {
    const other = join(folder, name);
    await promisify(execFile)(NORIKV_BIN, ["init", "--nodes", "127.0.0.1:1", "--out", other]);
    const variables = { NORIKV_DATA_DIR: data, NORIKV_CA: join(other, "authority/ca.crt") };
    const put = `new pkg.Client(undefined, { timeoutMs: 2000 }).put("k", "v").catch(String)`;
    // Node adds advice of its own to the cause.
    assert.match(
      (await run(put, variables)).replace(/; if the root CA .* --use-system-ca/, ""),
      /unreachable: https:.*(certificate|issuer|signature)[^;]*\(applied: no\)/i,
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
