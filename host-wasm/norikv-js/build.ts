/** Builds `dist` from `js`, after `cargo xtask npm` has written the module to `js/wasm`. */

import { execSync } from "node:child_process";
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { buildSync } from "esbuild";

rmSync("dist", { recursive: true, force: true });
execSync("tsc --project tsconfig.build.json", { stdio: "inherit" });
cpSync("js/wasm", "dist/wasm", { recursive: true });

const engine = readFileSync("js/wasm/norikv_js_bg.wasm", "base64");
writeFileSync("dist/node/embedded.js", `export const ENGINE = "${engine}";\n`);

// `norikv/worker.js` is one file, so that users can copy it. It finds the engine beside itself.
buildSync({
  entryPoints: ["dist/browser/worker.js"],
  outfile: "dist/wasm/worker.js",
  bundle: true,
  format: "esm",
});

// Node itself requires the ES modules. These are for Jest, and for other loaders that cannot.
buildSync({
  entryPoints: ["dist/node.js", "dist/level.js"],
  outdir: "dist/cjs",
  outExtension: { ".js": ".cjs" },
  bundle: true,
  platform: "node",
  packages: "external",
  // It would resolve `norikv` to the browser's source.
  tsconfigRaw: {},
  // Only a browser looks for the engine by its URL.
  define: { "import.meta.url": "undefined" },
});

// The types are CommonJS, which both kinds of module can import. With a second set, a `Database`
// from `import` would not be one from `require`.
for (const name of readdirSync("dist/cjs", { recursive: true, encoding: "utf8" })) {
  if (!name.endsWith(".d.ts")) continue;
  const path = join("dist/cjs", name);
  const types = readFileSync(path, "utf8").replaceAll(/("\.[\w./]+)\.ts"/g, '$1.cjs"');
  writeFileSync(path.replace(/ts$/, "cts"), types);
  rmSync(path);
}
for (const entry of ["browser", "level", "node", "workerd"])
  writeFileSync(`dist/${entry}.d.ts`, `export * from "./cjs/${entry}.cjs";\n`);
