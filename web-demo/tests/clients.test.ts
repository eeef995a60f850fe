/** The clients' view and its mutants. `npm run find` mends a failure after a change of the engine. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { RULES } from "../src/clients/rules";
import found from "../src/found.json";
import { open } from "../tools/engine";
import { inspect } from "./support/browser";
import { assertNative, button, click, go, hash, says, skipTo, withRun } from "./support/run";

test("the visitor's calls get a lane, and a place in the checker's order", () =>
  withRun("#cluster?at=3000", async (page) => {
    const before = await hash(page);
    await page.getByRole("link", { name: "Clients" }).click();
    await says(page, "One order explains every response");
    assert.equal(await hash(page), before);
    await click(page, "Put");
    await skipTo(page, /Your write is safe/);
    await page.getByLabel("Node", { exact: true }).selectOption("3");
    await page.getByLabel("Read consistency").selectOption("follow");
    await click(page, "Get");
    await says(page, "follower read to node 3");
    await skipTo(page, /Your read returned \d+/);
    const lane = page.locator("[data-client=You]");
    assert.match(
      (await lane.locator(".operation text").allTextContents()).join(),
      /^put \d+,get → \d+$/,
    );
    assert.equal(await lane.locator("circle").count(), 2);
    await inspect(page, "clients");
    await assertNative(page);
  }));

test("the dots lie within their operations, and each read follows the write that it saw", () => {
  const { history } = open("acts=2000.kill.1").frameAt(10_000, undefined, 0);
  const order =
    history?.operations
      .filter(({ effect }) => effect !== null)
      .sort((a, b) => Number(a.effect) - Number(b.effect)) ?? [];
  assert.ok(order.length > 30);
  for (const { words, invoked, returned, effect } of order) {
    assert.ok(effect !== null && invoked <= effect && effect <= (returned ?? Infinity));
    const write = order.find((other) => other.words === words.replace("get →", "put"));
    assert.ok(words.endsWith("nothing") || Number(write?.effect) <= effect, words);
  }
});

test("a rule that is off is caught, and the same runs with the rules on are clean", () =>
  withRun("#clients?at=2000", async (page) => {
    await page.getByLabel("Rule to switch off").selectOption("FollowerDoesNotAsk");
    await says(page, "No order explains");
    assert.equal(await page.locator(".operation.harm").count(), 1);
    await inspect(page, "mutant");
    await button(page, "Switch it on").click();
    await page.getByText("The same run with the rule on").waitFor();
    assert.deepEqual(Object.keys(found.mutants), Object.keys(RULES));
    for (const [name, query] of Object.entries(found.mutants)) {
      await go(page, `clients?${query.replace(/at=\d+/, "at=10000")}&rule=${name}`);
      assert.match(await page.locator(".verdict").innerText(), /No violations/, name);
    }
  }));
