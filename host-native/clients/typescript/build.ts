/** Builds `dist` from `src`: ES modules and CommonJS, each with its own types. */

import { execSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";

function compile(flags: string): void {
  // `npm run lint` checks the types.
  execSync(`tsc --project tsconfig.build.json --noCheck ${flags}`, { stdio: "inherit" });
}

rmSync("dist", { recursive: true, force: true });
compile("--outDir dist/esm");
compile("--outDir dist/cjs --module commonjs --verbatimModuleSyntax false");
writeFileSync("dist/cjs/package.json", '{ "type": "commonjs", "sideEffects": false }\n');
