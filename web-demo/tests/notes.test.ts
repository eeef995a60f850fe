import assert from "node:assert/strict";
import { test } from "node:test";

import { inspect, withPage } from "./support/browser";

test("a note is there when the visitor comes back", () =>
  withPage("#notes", async (page) => {
    const [address, notes] = [page.url(), page.locator(".notes li span")];
    await page.getByRole("textbox", { name: "Note" }).fill("<b>3 apples</b>");
    await page.getByRole("button", { name: "Save" }).click();
    await notes.waitFor();
    await page.goto("about:blank");
    await page.goto(address);
    assert.equal(await notes.textContent(), "<b>3 apples</b>");
    await inspect(page, "notes");
    await page.getByRole("button", { name: "Delete" }).click();
    await notes.waitFor({ state: "detached" });
  }));
