/** Builds `dist` from `js`, after `cargo xtask npm` has written the module to `js/wasm`. */

import { execSync } from "node:child_process";
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";

rmSync("dist", { recursive: true, force: true });
execSync("tsc --project tsconfig.build.json", { stdio: "inherit" });
cpSync("js/wasm", "dist/wasm", { recursive: true });

const engine = readFileSync("js/wasm/norikv_js_bg.wasm", "base64");
writeFileSync("dist/node/embedded.js", `export const ENGINE = "${engine}";\n`);
