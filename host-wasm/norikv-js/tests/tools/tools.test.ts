/** The tarball under the tools of this folder's lock file. Each runs with its defaults. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, test, type TestContext } from "node:test";

import { launch, serve } from "../support/browser.ts";
import { folder, given, ROOT } from "../support/common.ts";
import { expectLog, newProject, ORDINARY_TYPESCRIPT } from "../support/project.ts";

const { project, env, write, run } = newProject();
const tool = (name: string) => join(project, "node_modules/.bin", name);

for (const name of ["package.json", "package-lock.json"])
  cpSync(join(ROOT, "tests/tools", name), join(project, name));
// A project is CommonJS by default.
run("npm", "pkg", "delete", "type");
const [tarball = ""] = readdirSync(given("NORIKV_NPM")).filter((it) => /^norikv-\d/.test(it));
run("npm", "install", "--prefer-offline", "--no-audit", join(given("NORIKV_NPM"), tarball));

// Next.js asks the registry for its latest version. This one is on loopback.
env.npm_config_registry = await serve(folder());

const browser = await launch();
after(() => browser.close());

const slow = { timeout: 600_000 };

/** Starts a server for the length of a test. Returns the URL that it prints. */
async function start(context: TestContext, name: string, ...args: string[]): Promise<string> {
  const server = spawn(tool(name), args, { cwd: project, env, stdio: ["pipe", "pipe", "inherit"] });
  const ended = once(server, "exit");
  context.after(() => (server.kill(), ended));
  for await (const line of createInterface(server.stdout)) {
    const [url] = /http:\/\/127\.0\.0\.1:\d+\S*/.exec(line) ?? [];
    if (url) return url;
  }
  throw new Error(`${name} ended without a URL`);
}

/** Defines `visit`, which writes to a durable store and one in memory, and returns `1,1`. */
const VISIT = `
  import { open } from "norikv";
  export async function visit() {
    const values = [];
    for (const memory of [false, true]) {
      const db = await open("shop", { memory });
      await db.put("a", "1");
      values.push(await db.get("a"));
      await db.close();
    }
    return String(values);
  }`;

// As in a workspace, the packages lie above the application's folder.
write("site/index.html", '<script type="module" src="./main.js"></script>');
write("site/visit.js", VISIT);
write("site/own.js", 'import { visit } from "./visit.js"; visit().then(postMessage);');
write(
  "site/main.js",
  `import { NoriLevel } from "norikv/level";
  import { visit } from "./visit.js";
  console.log(await visit());
  const level = new NoriLevel("level");
  await level.put("a", "2");
  console.log(await level.get("a"));
  const own = new Worker(new URL("./own.js", import.meta.url), { type: "module" });
  own.onmessage = ({ data }) => console.log(data);`,
);
const SITE_LOG = ["1,1", "2", "1,1"];

test("Vite 7's development server, under a base", slow, async (context) => {
  const address = ["--host", "127.0.0.1", "--port", "0"];
  const url = await start(context, "vite", "site", "--base", "/shop/", ...address);
  await expectLog(browser, url, SITE_LOG);
});

test("Vite 7's build", slow, async () => {
  run(tool("vite"), "build", "site");
  await expectLog(browser, `${await serve(join(project, "site/dist"))}/index.html`, SITE_LOG);
});

// By default, Next.js asks GitHub for advisories.
write("next.config.mjs", "export default { experimental: { agentUpgrade: false } };");
write("app/visit.js", VISIT);
write("app/layout.js", "export default ({ children }) => <html><body>{children}</body></html>;");
write(
  "app/page.js",
  `"use client";
  import { useEffect } from "react";
  import { visit } from "./visit.js";
  export default function Page() {
    useEffect(() => void (globalThis.visited ??= visit().then(console.log)), []);
    return null;
  }`,
);
// Each route may get its own copy of the package. Neither closes the store that they share.
for (const route of ["first", "second"])
  write(
    `app/${route}/route.js`,
    `import { open } from "norikv";
    import { visit } from "../visit.js";
    export const GET = () => open("held").then(visit).then((text) => new Response(text));`,
  );

for (const bundler of ["--turbopack", "--webpack"])
  for (const command of ["start", "dev"])
    test(
      `next ${command} with ${bundler}, on the server and in the page`,
      slow,
      async (context) => {
        rmSync(join(project, ".next"), { recursive: true, force: true });
        const args = [command, "--hostname", "127.0.0.1", "--port", "0"];
        if (command === "dev") args.push(bundler);
        else run(tool("next"), "build", bundler);
        const url = await start(context, "next", ...args);
        for (const route of ["first", "second"])
          assert.equal(await (await fetch(`${url}/${route}`)).text(), "1,1");
        await expectLog(browser, url, ["1,1"]);
      },
    );

test("Jest", slow, () => {
  write(
    "jest/store.test.js",
    `const { open, NoriError } = require("norikv");
    const { NoriLevel } = require("norikv/level");
    test.each([true, false])("a value comes back (memory: %s)", async (memory) => {
      const db = await open("jest-store", { memory });
      await db.put("a", new TextEncoder().encode("1").buffer);
      expect(await db.get("a")).toBe("1");
      expect(await db.get("a", { bytes: true })).toEqual(new Uint8Array([49]));
      expect(await db.scan().toArray()).toStrictEqual([["a", "1"]]);
      await db.close();
      await expect(db.get("a")).rejects.toBeInstanceOf(NoriError);
    });
    test("Level, under fake timers", async () => {
      // abstract-level defers its own opening by queueMicrotask, which Jest would fake.
      const level = new NoriLevel("jest-level");
      jest.useFakeTimers();
      await level.open();
      for (let count = 1; count <= 2000; count++) await level.put("a", String(count));
      expect(await level.get("a")).toBe("2000");
      await level.close();
    }, 120_000);`,
  );
  run(tool("jest"));
});

test("TypeScript 5 with `module: commonjs`, which reads no `exports`", slow, () => {
  write("types/app.ts", ORDINARY_TYPESCRIPT);
  const flags = ["--noEmit", "--strict", "--skipDefaultLibCheck", "--target", "es2022"];
  run(tool("tsc"), ...flags, "--types", "node", "--module", "commonjs", "types/app.ts");
});
