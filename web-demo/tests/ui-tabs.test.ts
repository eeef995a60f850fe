/** Tabs of one browser share six HTTP/1.1 connections to a node. */

import assert from "node:assert/strict";

import { inspect } from "./support/browser";
import { press, shows, withNodes } from "./ui-page";

withNodes("six watching tabs do not make a healthy node look dead", async (page, cluster) => {
  const address = await cluster.dev();
  const context = await page.context().browser()?.newContext();
  assert.ok(context);
  try {
    const tabs = [];
    for (let nth = 0; nth < 6; nth++) {
      const tab = await context.newPage();
      await tab.goto(`${address}#keys`);
      await press(tab, "Watch changes");
      await shows(tab, "#changes", "Watching.");
      tabs.push(tab);
    }
    const health = await context.newPage();
    await health.goto(address);
    await shows(health, "h1", "groups are available");

    await cluster.run("put", "first", "v");
    for (const tab of tabs.slice(3)) await shows(tab, "#tree .key", "first");
    for (const tab of tabs.slice(0, 3)) await shows(tab, "#changes", "Only 3 tabs can watch");

    // Leaving the console frees a slot, so restarting a watch does not stop another.
    const [restarted, , , oldest, , newest] = tabs;
    assert.ok(restarted && oldest && newest);
    await newest.goto("about:blank");
    await inspect(restarted, "ui-watch-limit");
    await press(restarted, "Watch changes");
    await shows(restarted, "#changes", "Watching.");
    await cluster.run("put", "second", "v");
    for (const tab of [restarted, oldest]) await shows(tab, "#changes li", "second");
  } finally {
    await context.close();
  }
});
