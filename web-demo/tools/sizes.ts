/** The compressed bytes of the built page. */

import { readdirSync, readFileSync } from "node:fs";
import { gzipSync } from "node:zlib";

const read = (path: string) => readFileSync(new URL(`../${path}`, import.meta.url));

export function sizes(compress: (bytes: Buffer) => Buffer = gzipSync) {
  const assets = readdirSync(new URL("../dist/assets", import.meta.url)).filter((name) =>
    /\.(js|css)$/.test(name),
  );
  // The npm package has a budget of its own, and only the notes view loads it.
  const total = (names: string[]) =>
    names
      .map((name) => read(`dist/assets/${name}`))
      .filter((script) => !script.includes("NoriError"))
      .reduce((sum, script) => sum + compress(script).length, 0);
  const lessons = assets.filter((name) => name.startsWith("lessons-"));
  return {
    slim: compress(read("pkg/slim/norikv_web_bg.wasm")).length,
    full: compress(read("pkg/norikv_web_bg.wasm")).length,
    scripts: total(assets.filter((name) => !lessons.includes(name))),
    lessons: total(lessons),
  };
}
