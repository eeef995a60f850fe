/** Starts the headless Chromium that `CHROMIUM` names. */

import assert from "node:assert/strict";

import { chromium } from "playwright-core";

export const ARGS = ["--no-sandbox", "--disable-dev-shm-usage", "--disable-gpu"];

export function launch() {
  const executablePath = process.env.CHROMIUM;
  assert.ok(executablePath, "set CHROMIUM to the path of a Chromium");
  return chromium.launch({ executablePath, args: ARGS });
}
