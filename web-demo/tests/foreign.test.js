/** A page of another site, and a node that runs on the same machine. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import test from "node:test";

import { withPage } from "./support/browser.ts";
import { given } from "./serve.js";

/**
 * Runs one node, and ends it.
 *
 * @param {string} binary
 * @param {(address: string) => Promise<void>} use
 */
async function withNode(binary, use) {
  const folder = await mkdtemp(join(tmpdir(), "norikv-"));
  const args = ["dev", "--nodes", "1", "--output", "json", "--data-dir", folder];
  const dev = spawn(binary, args, { stdio: ["ignore", "pipe", "inherit"] });
  try {
    let address = "";
    for await (const line of createInterface({ input: dev.stdout })) {
      const told = /** @type {{ http?: string, ready?: boolean }} */ (JSON.parse(line));
      address = told.http ?? address;
      if (told.ready === true) {
        break;
      }
    }
    await use(address);
  } finally {
    dev.kill("SIGTERM");
    await once(dev, "exit");
    await rm(folder, { recursive: true });
  }
}

test("a page of another origin neither changes nor reads anything", async (context) => {
  const binary = given(context, "NORIKV_BIN");
  if (binary === null) {
    return;
  }
  await withNode(binary, async (address) => {
    const node = `http://${address}`;
    await fetch(`${node}/kv/own`, { method: "PUT", body: "mine" });
    const seen = /** @type {string[]} */ ([]);
    const visit = withPage("", async (page) => {
      seen.push(
        ...(await page.evaluate(async (origin) => {
          // What a browser sends without asking the node first.
          await fetch(`${origin}/incr/stolen`, { method: "POST", mode: "no-cors" });
          const read = fetch(`${origin}/kv/own`).then((answer) => answer.text());
          return [await read.catch(() => "nothing")];
        }, node)),
      );
    });
    // The browser writes into its console that the page may not read the answer.
    await assert.rejects(visit, /kv\/own/);
    assert.deepEqual(seen, ["nothing"]);
    assert.equal((await fetch(`${node}/kv/stolen`)).status, 404);
    assert.equal((await fetch(`${node}/incr/stolen`, { method: "POST" })).status, 200);
  });
});
