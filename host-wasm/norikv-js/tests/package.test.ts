/** A project outside the checkout installs the tarball, and runs the manual's code everywhere. */

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { after, test } from "node:test";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";

import { publint } from "publint";
import * as vite from "vite";
import webpack from "webpack";

import { launch, serve } from "./support/browser.ts";
import { folder, given, ROOT } from "./support/common.ts";

const PAGE = join(ROOT, "../../docs/embed/javascript.md");

/** The code blocks of one section of the manual. */
function code(title: string): string {
  const [, section = ""] = readFileSync(PAGE, "utf8").split(`\n## ${title}\n`);
  const blocks = section.split("\n## ")[0]?.matchAll(/^```\w+\n(.*?)^```/gms) ?? [];
  return Array.from(blocks, ([, text]) => text).join("");
}

/** The comments after `console.log` show what it prints. */
const shown = (code: string) =>
  Array.from(code.matchAll(/console\.log.* \/\/ (.*)/g), (it) => it[1]);

const project = join(folder(), "project");
const write = (name: string, text: string) => writeFileSync(join(project, name), text);
const tool = (name: string) => join(ROOT, "node_modules/.bin", name);
const run = (program: string, ...args: string[]) =>
  execFileSync(program, args, {
    cwd: project,
    encoding: "utf8",
    env: { ...process.env, NO_COLOR: "1" },
  })
    .trim()
    .split("\n");

const MAIN = code("Use it");
mkdirSync(project);
mkdirSync(join(project, "../norikv/target"), { recursive: true });
symlinkSync(given("NORIKV_NPM"), join(project, "../norikv/target/npm"));
write("package.json", '{ "type": "module" }');
run("sh", "-c", `${code("Install").replace("$ ", "").trim()} --offline --no-audit`);
write("main.js", MAIN);
write("index.html", '<script type="module" src="main.js"></script>');
const installed = join(project, "node_modules/norikv");

const browser = await launch();
after(() => browser.close());

async function expectInChromium(url: string) {
  const page = await browser.newPage();
  const lines: string[] = [];
  const printed = new Promise((resolve, reject) => {
    page.on("pageerror", reject).on("console", (message) => {
      if (message.type() === "log" && lines.push(message.text()) === shown(MAIN).length)
        resolve(lines);
    });
  });
  await page.goto(url);
  assert.deepEqual(await printed, shown(MAIN));
  await page.close();
}

const slow = { timeout: 120_000 };

const forReleases = {
  ...slow,
  skip: !process.env.NORIKV_ALL && "`cargo xtask test --all` runs it",
};

test("Node", () => {
  assert.equal(shown(MAIN)[0], "cart:7 3 apples");
  assert.deepEqual(run(process.execPath, "main.js"), shown(MAIN));
});

test("Deno", forReleases, () => {
  // Deno finds the count that Node has left.
  const again = [...shown(MAIN).slice(0, -1), "2"];
  assert.deepEqual(run(tool("deno"), "run", "--allow-read", "--allow-write", "main.js"), again);
});

test("Chromium, without a bundler", slow, async () => {
  write("plain.html", code("In a browser"));
  await expectInChromium(`${await serve(project)}/plain.html`);
});

test("Chromium, built and served by Vite", forReleases, async () => {
  await vite.build({ root: project, logLevel: "error" });
  await expectInChromium(`${await serve(join(project, "dist"))}/index.html`);
  const address = { host: "127.0.0.1", port: 0 };
  const server = await vite.createServer({ root: project, logLevel: "error", server: address });
  try {
    await server.listen();
    await expectInChromium(server.resolvedUrls?.local[0] ?? "");
  } finally {
    await server.close();
  }
});

test("Chromium, built by webpack", forReleases, async () => {
  const output = { path: join(project, "packed") };
  const compiler = webpack({ context: project, entry: "./main.js", mode: "production", output });
  const stats = await promisify(compiler.run.bind(compiler))();
  assert.deepEqual(stats?.compilation.errors, []);
  write("packed/index.html", '<script src="main.js"></script>');
  await expectInChromium(`${await serve(output.path)}/index.html`);
});

test("workerd, in memory only", forReleases, async () => {
  const refusal =
    'await open("durable").catch((error) => cache.put("http://it/refusal", error.code));';
  write("worker.js", code("In Cloudflare's workerd") + refusal);
  // As Wrangler does: resolve the package for workerd, and keep the module as a file.
  const engine = {
    name: "engine",
    resolveId: (id: string) =>
      id.endsWith(".wasm") ? { id: "engine.wasm", external: true } : null,
  };
  await vite.build({
    root: project,
    logLevel: "error",
    plugins: [{ ...engine, enforce: "pre" }],
    ssr: { noExternal: true, target: "webworker", resolve: { conditions: ["workerd"] } },
    build: { ssr: "worker.js", outDir: "workerd" },
  });
  write(
    "config.capnp",
    `using Workerd = import "/workerd/workerd.capnp";
    const config :Workerd.Config = (
      services = [(name = "main", worker = (compatibilityDate = "2026-01-01", modules = [
        (name = "worker.js", esModule = embed "workerd/worker.js"),
        (name = "engine.wasm", wasm = embed "node_modules/norikv/dist/wasm/norikv_js_bg.wasm"),
      ]))],
      sockets = [(name = "http", address = "127.0.0.1:0", http = (), service = "main")],
    );`,
  );
  const { default: binary } = createRequire(import.meta.url)("workerd") as { default: string };
  const workerd = spawn(binary, ["serve", "config.capnp", "--control-fd=3"], {
    cwd: project,
    stdio: ["ignore", "inherit", "inherit", "pipe"],
  });
  try {
    const [line] = (await once(workerd.stdio[3] as Readable, "data")) as [Buffer];
    const address = `127.0.0.1:${(JSON.parse(line.toString()) as { port: number }).port}`;
    const curl = (path: string, ...args: string[]) =>
      run("curl", "-s", "--noproxy", "*", "-H", "host: it", ...args, `http://${address}${path}`);
    curl("/cart", "-X", "PUT", "-d", "3 apples");
    assert.deepEqual([curl("/cart"), curl("/refusal")], [["3 apples"], ["UNSUPPORTED"]]);
  } finally {
    workerd.kill();
  }
});

test("Level, and the types of both entries", () => {
  symlinkSync(
    join(ROOT, "node_modules/abstract-level"),
    join(project, "node_modules/abstract-level"),
  );
  write("level.js", code("Level"));
  assert.deepEqual(run(process.execPath, "level.js"), shown(code("Level")));
  write(
    "types.ts",
    `import { open } from "norikv";
    import { NoriLevel } from "norikv/level";
    const db = await open("shop");
    export const text: string | undefined = await db.get("key");
    export const entries: [string, Uint8Array][] = await db.scan({ bytes: "values" }).toArray();
    export const born: number | undefined = await new NoriLevel<string, number>("it").get("ada");
    // @ts-expect-error A number is no value.
    await db.put("key", 7);`,
  );
  run(tool("tsc"), "--noEmit", "--strict", "--skipLibCheck", "--module", "nodenext", "types.ts");
});

test("publint has no finding", async () => {
  assert.deepEqual((await publint({ pkgDir: installed, pack: false })).messages, []);
});

test("a bundled page stays within its bytes", async (context) => {
  const outDir = folder();
  await vite.build({ root: project, logLevel: "error", build: { outDir } });
  const size = (name: string) => gzipSync(readFileSync(join(outDir, "assets", name))).length;
  const bytes = readdirSync(join(outDir, "assets")).reduce((sum, name) => sum + size(name), 0);
  context.diagnostic(`${bytes} bytes with gzip`);
  // It may grow by a twentieth before somebody has to decide that it should.
  assert.ok(bytes <= 345_000 * 1.05, String(bytes));
});
