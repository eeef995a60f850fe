/** A tab and a cluster for each test of the console. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import type { Page } from "playwright-core";

import { given } from "./serve.js";
import { newTab } from "./support/browser";
import { Cluster } from "./ui-cluster";

export const shows = (page: Page, selector: string, hasText: string | RegExp, timeout = 60_000) =>
  page.locator(selector, { hasText }).first().waitFor({ timeout });

export const press = (page: Page, name: string | RegExp) =>
  page.getByRole("button", { name, exact: true }).click();

export async function enter(page: Page, token: string) {
  await page.getByLabel("Token").fill(token.trim());
  await page.keyboard.press("Enter");
}

/** An error in the page fails the test, and so does a breach of the content security policy. */
export function withNodes(
  name: string,
  use: (page: Page, cluster: Cluster, t: TestContext) => Promise<void>,
) {
  test(name, async (t) => {
    const binary = given(t, "NORIKV_BIN");
    if (binary === null) return;
    const page = await newTab({ ignoreHTTPSErrors: true });
    const cluster = await Cluster.create(binary);
    const errors: string[] = [];
    page.on("pageerror", (error) => errors.push(error.message));
    page.on("dialog", (dialog) => errors.push(dialog.message()));
    page.on("console", (message) => {
      // The browser logs each request of the API that is refused or cut off.
      const isOfApi =
        /\/(ui\/overview|ui\/traffic|meta\/(token|cluster)|(kv|ttl)\/?|get|watch)(\?|$)/.test(
          message.location().url,
        );
      if (message.type() === "error" && !isOfApi) errors.push(message.text());
    });
    try {
      await use(page, cluster, t);
    } finally {
      await page.close();
      await cluster.close();
    }
    assert.deepEqual(errors, []);
  });
}

/** Another client of node 1, which does not go through the page's code. */
export function otherClient({ request }: Page, cluster: Cluster, token: string) {
  const send = (method: string, path: string, data?: Buffer | object) =>
    request.fetch(`https://${cluster.address(1)}${path}`, {
      method,
      headers: { authorization: `Bearer ${token.trim()}` },
      data,
    });
  const at = (key: Buffer | string) =>
    `/kv/?key=${Buffer.from(key).toString("hex").replace(/../g, "%$&")}`;
  return {
    send,
    async put(key: Buffer | string, value: Buffer | string, query = "") {
      const response = await send("PUT", at(key) + query, Buffer.from(value));
      assert.ok(response.ok(), await response.text());
    },
    async get(key: Buffer | string) {
      const response = await send("GET", at(key));
      if (response.status() === 404) return undefined;
      assert.ok(response.ok());
      return response.body();
    },
    async delete(key: string) {
      assert.ok((await send("DELETE", at(key))).ok());
    },
    async expiry(key: string) {
      const response = await send("POST", "/get", { keys: [key] });
      const { results } = (await response.json()) as { results: { expires_at_ms?: number }[] };
      return results[0]?.expires_at_ms;
    },
  };
}
