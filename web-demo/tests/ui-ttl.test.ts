/** How the console shows and changes TTLs. */

import assert from "node:assert/strict";

import { inspect } from "./support/browser";
import { enter, otherClient, press, shows, withNodes } from "./ui-page";

withNodes("keys with a TTL", async (page, cluster, t) => {
  const admin = await cluster.init(3, 1);
  const other = otherClient(page, cluster, admin);
  await page.goto(`https://${cluster.address(1)}/ui#keys`);
  await enter(page, admin);
  await shows(page, "#range", "No keys");
  const open = async (key: string, query = "") => {
    await other.put(key, "v", query);
    await page.evaluate((hash) => (location.hash = hash), `keys?prefix=${key}&key=${key}`);
    await shows(page, "#value:has(#facts) h2", key);
    await shows(page, "#tree .key", key);
  };
  const setTtl = async (seconds: string) => {
    await page.getByLabel("Expires after").fill(seconds);
    await press(page, "Set TTL");
  };

  await t.test("a renewed key is read again instead of being shown as expired", async () => {
    await open("lock", "&ttl=10s");
    await other.put("lock", "v", "&ttl=1h");
    await shows(page, "#facts", /expires in \d+ min/);
    await shows(page, "#tree .key", /\d+ min left/);
  });

  await t.test("a key is reported as gone only after the node confirms it", async () => {
    await open("session", "&ttl=10s");
    await page.context().setOffline(true);
    await shows(page, "#facts", "may have expired");
    await shows(page, "#tree [role=alert]", "is not responding");
    await page.context().setOffline(false);
    await shows(page, "#absent", "The key has expired or was deleted.");
    await shows(page, "#range", "No keys");
  });

  await t.test("an expired key reappears when another client creates it again", async () => {
    await open("lease", "&ttl=10s");
    await shows(page, "#absent", "The key has expired or was deleted.");
    await shows(page, "#range", "No keys");
    await other.put("lease", "next holder", "&ttl=1h");
    await shows(page, "pre", "next holder");
    await shows(page, "#tree .key", "lease");
  });

  await t.test("a TTL can be set and removed without changing the value", async () => {
    await open("cart");
    await press(page, "Change TTL…");
    for (const invalid of ["", "0", "-1"]) await setTtl(invalid);
    assert.equal(await other.expiry("cart"), undefined);
    await setTtl("1800");
    await shows(page, "#facts", /expires in (29|30) min/);
    await shows(page, "#tree .key", /(29|30) min left/);
    await press(page, "Change TTL…");
    await shows(page, "#lock-warning", "changing its TTL revokes it");
    await inspect(page, "ui-ttl");
    await press(page, "Remove TTL");
    await shows(page, "#facts", "does not expire");
    assert.equal(await other.expiry("cart"), undefined);
    assert.equal((await other.get("cart"))?.toString(), "v");
  });

  await t.test("the TTL of a busy key can be changed unconditionally", async () => {
    await open("busy");
    await press(page, "Change TTL…");
    await page.getByLabel("Even if the key has changed").check();
    await other.put("busy", "theirs");
    await setTtl("1800");
    await shows(page, "#facts", /expires in (29|30) min/);
    assert.equal((await other.get("busy"))?.toString(), "theirs");
  });

  await t.test("a TTL change applies only to the version shown", async () => {
    await open("shared");
    await press(page, "Change TTL…");
    await other.put("shared", "theirs");
    await setTtl("600");
    await shows(page, "#value [role=status]", "The TTL was not changed.");
    await shows(page, "pre", "theirs");
    assert.equal(await other.expiry("shared"), undefined);
    await other.delete("shared");
    await setTtl("600");
    await shows(page, "#absent", "Key not found.");
    assert.equal(await page.locator("#value .good").count(), 0);
  });
});
