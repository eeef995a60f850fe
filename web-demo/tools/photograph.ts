/** Photographs `/ui` of a real cluster for the manual, while a node is killed under load. */

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { Cluster } from "../tests/ui-cluster";
import { launch } from "./chromium";

const PICTURE = join(import.meta.dirname, "../../docs/operate/console.png");
const [KILL_MS, END_MS] = [135_000, 170_000];

const binary = process.env.NORIKV_BIN;
if (!binary) throw new Error("set NORIKV_BIN to the path of norikv");
const [cluster, browser] = [await Cluster.create(binary), await launch()];
try {
  const start = Date.now();
  const token = (await cluster.init(3, 8)).trim();
  const viewport = { width: 1440, height: 900 };
  const page = await browser.newPage({ viewport, ignoreHTTPSErrors: true });
  await page.goto(`https://${cluster.address(1)}/ui#traffic`);
  await page.getByLabel("Token").fill(token);
  await page.keyboard.press("Enter");

  const headers = { authorization: `Bearer ${token}` };
  const client = async (id: number) => {
    for (let nth = 0; Date.now() < start + END_MS; nth++) {
      const key = nth % 5 === 0 ? "popular" : `cart:${id}:${nth >> 2}`;
      const write = nth % 4 === 0 && { method: "PUT", data: "3 apples" };
      const url = `https://${cluster.address(1 + (id % 2))}/kv/${key}`;
      await page.request.fetch(url, { headers, ...write });
      await sleep(50 + 25 * Math.cos((Date.now() - start) / 20_000));
    }
  };
  const kill = sleep(start + KILL_MS - Date.now()).then(() => cluster.signal(3, "SIGKILL"));
  await Promise.all([kill, ...[0, 1, 2, 3].map(client)]);
  await page.screenshot({ path: PICTURE });
} finally {
  await browser.close();
  await cluster.close();
}
