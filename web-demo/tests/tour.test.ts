/** Each step of the tour plays to its event. `npm run find` mends a failure after a change of the engine. */

import { test } from "node:test";

import { inspect, withPage } from "./support/browser";
import { button, says } from "./support/run";

const ENDINGS = [
  /leads\. Try to lose/,
  /Your write is safe/,
  /has won term/,
  /compete for term/,
  /drops its entries/,
  /Recovery truncated/,
  /The compaction turned/,
  /Everyone knows/,
];

test("the tour reaches the event of each step, and can be left", () =>
  withPage("#cluster?at=2000", async (page) => {
    for (const [nth, sentence] of ENDINGS.entries()) {
      await button(page, nth === 0 ? "Take a tour" : "Next").click();
      await page
        .locator(".tour[data-reached]", {
          has: page.locator(`option:nth-child(${nth + 1}):checked`),
        })
        .waitFor();
      await says(page, sentence);
      if (nth === 3) await inspect(page, "tour");
    }
    await page.getByLabel("Tour step").selectOption({ index: 2 });
    await page.getByText("Without a leader, the timers expire").waitFor();
    await button(page, "Back").click();
    await says(page, "Your write is safe");
    await button(page, "Leave").click();
    await page.waitForURL(/#cluster\?.*put/);
  }));
