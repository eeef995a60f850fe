/** The compressed bytes of the built page. */

import { readdirSync, readFileSync } from "node:fs";
import { gzipSync } from "node:zlib";

const read = (path: string) => readFileSync(new URL(`../${path}`, import.meta.url));

export function sizes(compress: (bytes: Buffer) => Buffer = gzipSync) {
  const assets = readdirSync(new URL("../dist/assets", import.meta.url)).filter((name) =>
    /\.(js|css)$/.test(name),
  );
  return {
    slim: compress(read("pkg/slim/norikv_web_bg.wasm")).length,
    full: compress(read("pkg/norikv_web_bg.wasm")).length,
    scripts: assets.reduce((sum, name) => sum + compress(read(`dist/assets/${name}`)).length, 0),
  };
}
