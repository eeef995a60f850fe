/** `npm run measure`: prints the figures of the README's table for the built page. */

import { brotliCompressSync } from "node:zlib";

import { serve } from "../tests/serve.js";
import { launch } from "./chromium";
import { open } from "./engine";
import { sizes } from "./sizes";

const show = (what: string, value: number, unit: string) =>
  console.log(`${what}: ${value.toFixed(1)} ${unit}`);

async function timed(work: () => unknown) {
  const began = performance.now();
  await work();
  return performance.now() - began;
}

console.log("gzip", sizes(), "Brotli", sizes(brotliCompressSync));

const { machine, frameAt } = open("");
for (const [from, to] of [
  [0, 60_000],
  [60_000, 600_000],
] as const) {
  show(
    `speed up to ${to / 60_000} min`,
    (to - from) / (await timed(() => frameAt(to))),
    "times real time",
  );
  show("memory", machine.memory.buffer.byteLength / 1e6, "MB");
}
show("rewind by 2 s", await timed(() => frameAt(598_000)), "ms");
const rewinds = [];
for (let at = 559_000; at > 0; at -= 60_000) rewinds.push(await timed(() => frameAt(at)));
show("slowest of ten far rewinds", Math.max(...rewinds), "ms");

const [browser, server] = [await launch(), await serve(undefined, true)];
try {
  const tab = () => browser.newPage({ viewport: { width: 1440, height: 900 } });
  // The first visit makes the server compress its files. Each tab has a cache of its own.
  const warm = await tab();
  await warm.goto(server.url);
  await warm.locator("#hash").waitFor();
  await warm.close();

  const page = await tab();
  const devtools = await page.context().newCDPSession(page);
  await devtools.send("Network.enable");
  await devtools.send("Network.emulateNetworkConditions", {
    offline: false,
    latency: 20,
    downloadThroughput: 2.5e6,
    uploadThroughput: 2.5e6,
  });
  await page.goto(server.url, { waitUntil: "commit" });
  const ready = await page.waitForFunction(
    () => document.querySelector("#hash") && performance.now(),
  );
  show("first running frame at 20 Mbit/s", Number(await ready.jsonValue()), "ms");
  show(
    "first picture",
    await page.evaluate(() => performance.getEntriesByType("paint").at(-1)?.startTime ?? NaN),
    "ms",
  );

  await devtools.send("Performance.enable", { timeDomain: "threadTicks" });
  const metric = async (name: string) =>
    (await devtools.send("Performance.getMetrics")).metrics.find((it) => it.name === name)?.value ??
    NaN;
  const watch = async (view: string) => {
    const busy = await metric("TaskDuration");
    const frames = await page.evaluate(async () => {
      let frames = 0;
      for (const end = performance.now() + 5_000; performance.now() < end; frames++)
        await new Promise(requestAnimationFrame);
      return frames;
    });
    show(`${view}, frames`, frames / 5, "per second");
    show(
      `${view}, main thread`,
      (((await metric("TaskDuration")) - busy) * 1_000) / frames,
      "ms per frame",
    );
  };
  await watch("home");

  for (const members of [1_000, 2_000]) {
    await page.goto("about:blank");
    await page.goto(`${server.url}#gossip?members=${members}&acts=500.kill.44`);
    await page.locator("nori-gossip[aria-busy=false]").waitFor();
    await page.getByLabel("Speed").selectOption("1");
    const now = async () => Number(await page.locator("#timeline").getAttribute("aria-valuenow"));
    const from = await now();
    const ms = await timed(() => watch(`${members} members`));
    show(`${members} members, speed`, ((await now()) - from) / ms, "times real time");
  }
} finally {
  await browser.close();
  await server.close();
}
