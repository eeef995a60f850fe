/** The compressed bytes of the built page. */

import { readdirSync, readFileSync } from "node:fs";
import { gzipSync } from "node:zlib";

const read = (path: string) => readFileSync(new URL(`../${path}`, import.meta.url));

export function sizes(compress: (bytes: Buffer) => Buffer = gzipSync) {
  const assets = readdirSync(new URL("../dist/assets", import.meta.url)).filter((name) =>
    /\.(js|css)$/.test(name),
  );
  // The npm package has a budget of its own, and only the notes view loads it.
  const scripts = assets.map((name) => read(`dist/assets/${name}`));
  const own = scripts.filter((script) => !script.includes("NoriError"));
  return {
    slim: compress(read("pkg/slim/norikv_web_bg.wasm")).length,
    full: compress(read("pkg/norikv_web_bg.wasm")).length,
    scripts: own.reduce((sum, script) => sum + compress(script).length, 0),
  };
}
