/** `npm run animate`: films the tour's election for the repository's README. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";

import gifenc from "gifenc";
import { PNG } from "pngjs";

import found from "../src/found.json";
import { serve } from "../tests/serve.js";
import { launch } from "./chromium";

const [WIDTH, HEIGHT, FROM_MS, TO_MS] = [1240, 812, 2_080, 3_200];
const COLOURS = 63;
const BYTES_MAX = 1e6;

const pictures: Uint8Array[] = [];
const [browser, server] = [await launch(), await serve()];
try {
  const page = await browser.newPage({ viewport: { width: WIDTH, height: HEIGHT } });
  await page.goto(`${server.url}#${found.tour.election.replace(/at=.*/, `at=${TO_MS}`)}`);
  for (let at = FROM_MS, won = 0; at < TO_MS && won < 14;) {
    await page.getByLabel("Playhead").fill(String(at));
    await page.getByLabel("Playhead").blur();
    await page.locator(".run[aria-busy=false]").waitFor();
    pictures.push(
      new Uint8Array(PNG.sync.read(await page.screenshot({ animations: "disabled" })).data),
    );
    won += Number((await page.locator("h1").innerText()).includes("has won"));
    at += (await page.locator(".pips").count()) > 0 ? 4 : 12;
  }
} finally {
  await browser.close();
  await server.close();
}

const palette = gifenc.quantize(
  new Uint8Array(Buffer.concat(pictures.filter((_, nth) => nth % 20 === 0))),
  COLOURS,
);
const frames = pictures.map((picture) => gifenc.applyPalette(picture, palette));
const gif = gifenc.GIFEncoder();
for (const [nth, frame] of frames.entries()) {
  // A pixel that has not changed is transparent, which compresses well.
  const changes = frame.map((colour, pixel) =>
    colour === frames[nth - 1]?.[pixel] ? COLOURS : colour,
  );
  const delay = nth === frames.length - 1 ? 2_000 : 100;
  gif.writeFrame(changes, WIDTH, HEIGHT, {
    palette: nth === 0 ? palette : undefined,
    delay,
    transparent: true,
    transparentIndex: COLOURS,
    dispose: 1,
  });
}
gif.finish();
assert.ok(gif.bytes().length < BYTES_MAX, `the animation has ${gif.bytes().length} bytes`);
writeFileSync(new URL("../../docs/concepts/election.gif", import.meta.url), gif.bytes());
