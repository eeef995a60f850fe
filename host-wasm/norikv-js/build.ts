/** Builds `dist` from `js`, after `cargo xtask npm` has written the module to `js/wasm`. */

import { execSync } from "node:child_process";
import { cpSync, rmSync } from "node:fs";

rmSync("dist", { recursive: true, force: true });
execSync("tsc --project tsconfig.build.json", { stdio: "inherit" });
cpSync("js/wasm", "dist/wasm", { recursive: true });
