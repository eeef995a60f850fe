/** The built package in workerd, on loopback. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, readdirSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import type { Readable } from "node:stream";
import type { TestContext } from "node:test";

import { folder, ROOT } from "./common.ts";

/** Serves `program`, which has `open`, until the test ends. Returns a function that gets a path. */
export async function inWorkerd(context: TestContext, program: string) {
  const cwd = folder();
  cpSync(join(ROOT, "dist"), cwd, { recursive: true });
  const files = readdirSync(cwd, { recursive: true, encoding: "utf8" });
  writeFileSync(join(cwd, "main.js"), `import { open } from "./workerd.js";\n${program}`);
  const modules = ["main.js", ...files.filter((name) => /\.(js|wasm)$/.test(name))].map(
    (name) => `(name = "${name}", ${name.endsWith(".js") ? "esModule" : "wasm"} = embed "${name}")`,
  );
  writeFileSync(
    join(cwd, "config.capnp"),
    `using Workerd = import "/workerd/workerd.capnp";
    const config :Workerd.Config = (
      services = [(name = "main", worker = (compatibilityDate = "2026-01-01", modules = [${modules.join()}]))],
      sockets = [(name = "http", address = "127.0.0.1:0", http = (), service = "main")],
    );`,
  );
  const { default: binary } = createRequire(import.meta.url)("workerd") as { default: string };
  const workerd = spawn(binary, ["serve", "config.capnp", "--control-fd=3"], {
    cwd,
    stdio: ["ignore", "inherit", "inherit", "pipe"],
  });
  context.after(() => workerd.kill());
  const [line] = (await once(workerd.stdio[3] as Readable, "data")) as [Buffer];
  const { port } = JSON.parse(line.toString()) as { port: number };
  return async (path: string) => (await fetch(`http://127.0.0.1:${port}${path}`)).text();
}
