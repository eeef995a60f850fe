/** One Chromium for a file of tests, and a tab for each test. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { after } from "node:test";

import axe from "axe-core";
import type { Browser, BrowserContextOptions, Page } from "playwright-core";

import { launch } from "../../tools/chromium";
import { root, serve } from "../serve.js";

/** Virtual time is deterministic, but real time on a busy machine is not. */
const TIMEOUT_MS = 60_000;
const DESKTOP = { width: 1440, height: 900 };
const PHONE = { width: 390, height: 844 };

let browser: Promise<Browser> | undefined;
after(async () => (await browser)?.close());

export async function newTab(options?: BrowserContextOptions): Promise<Page> {
  browser ??= launch();
  const page = await (await browser).newPage({ viewport: DESKTOP, ...options });
  page.setDefaultTimeout(TIMEOUT_MS);
  return page;
}

/** Opens the built page at `address`. An error or a warning in the console fails the test. */
export async function withPage(
  address: string,
  use: (page: Page) => Promise<void>,
  options?: BrowserContextOptions,
) {
  const page = await newTab(options);
  const server = await serve();
  const errors: string[] = [];
  page.on("pageerror", (error) => errors.push(error.message));
  page.on("console", (message) => {
    if (["error", "warning"].includes(message.type())) errors.push(message.text());
  });
  try {
    await page.goto(server.url + address);
    await use(page);
  } finally {
    await page.close();
    await server.close();
    assert.deepEqual(errors, []);
  }
}

/** Checks the page in light, in dark and on a phone, and keeps a screenshot of each in `test-output`. */
export async function inspect(page: Page, name: string) {
  await page.evaluate(axe.source);
  for (const look of ["dark", "phone", "light"] as const) {
    await page.setViewportSize(look === "phone" ? PHONE : DESKTOP);
    await page.emulateMedia({ colorScheme: look === "dark" ? "dark" : "light" });
    await page.screenshot({
      path: join(root, "test-output", `${name}-${look}.png`),
      animations: "disabled",
    });
    const { violations } = await page.evaluate<axe.AxeResults>(
      "axe.run({ resultTypes: ['violations'] })",
    );
    const serious = violations.filter(
      ({ impact }) => impact === "serious" || impact === "critical",
    );
    assert.deepEqual(
      serious.map(({ id, nodes }) => `${look}: ${id}: ${nodes[0]?.html ?? ""}`),
      [],
    );
    assert.ok(
      await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth),
      `${look}: too wide`,
    );
  }
}
