/** The console's view of the keys, on a cluster that `norikv init` made. */

import assert from "node:assert/strict";

import { inspect } from "./support/browser";
import { enter, otherClient, press, shows, withNodes } from "./ui-page";

const MARKUP = `<img src=x onerror=alert(1)><script>alert(2)</script>"'`;

withNodes("the keys of a cluster", async (page, cluster, t) => {
  const admin = await cluster.init(3, 8);
  const other = otherClient(page, cluster, admin);
  const editor = page.getByLabel("New value");
  const rows = async () => (await page.locator("#tree .rows .name").allTextContents()).join(" ");
  const visit = async (token: string, hash = "") => {
    await page.goto("about:blank");
    await page.goto(`https://${cluster.address(1)}/ui${hash}`);
    await enter(page, token);
  };
  const open = async (key: string) => {
    await page.evaluate((hash) => (location.hash = hash), `keys?key=${encodeURIComponent(key)}`);
    await shows(page, "#value:has(#facts) h2", key);
  };
  const edit = async (change: (text: string) => string) => {
    await press(page, "Edit");
    await editor.fill(change(await editor.inputValue()));
  };
  const save = async () => {
    await press(page, "Save");
    await shows(page, "#value [role=status]", "Saved as version");
  };
  const json = '{"id":9007199254740993,"items":[{"sku":"apple","count":3}],"gift":false}';
  await other.put("cart:7", json, "&ttl=1h");
  for (const key of ["cart:8", "cart:old:1", "user/1", "zebra"]) await other.put(key, "v");

  await t.test("a monitor's token sees the health and no key", async () => {
    await visit(await cluster.token("watcher", "--scope", "monitor"));
    await shows(page, "h1", "All 8 groups are available");
    await page.getByRole("link", { name: "Keys" }).click();
    await shows(page, "h1", "This token cannot view keys.");
    await inspect(page, "ui-forbidden");
  });

  await t.test("a token for a prefix starts there, and sees nothing else", async () => {
    await visit(await cluster.token("<b>shop", "--scope", "write", "--prefix", "cart:"));
    await shows(page, "#range", "Rows 1 to 3");
    assert.equal(await rows(), "7 8 old:");
    await shows(page, ".caption", "The token “<b>shop” has write scope.");
    await page.evaluate(() => (location.hash = "keys?prefix=user&key=zebra"));
    await shows(page, "#value [role=alert]", "is limited to keys that begin with");
    assert.equal(await rows(), "cart:");
    await page.getByRole("link", { name: "Traffic" }).click();
    await shows(page, "h1", "This token cannot view cluster traffic.");
  });

  await t.test("a token that reads two prefixes gets both, and no way to write", async () => {
    await visit(
      await cluster.token("audit", "--scope", "read", "--prefix", "cart:", "--prefix", "user/"),
    );
    await shows(page, "h1", "You can read keys under 2 prefixes.");
    await page.getByRole("link", { name: "user/" }).click();
    await page.locator("#tree .key").click();
    await shows(page, "pre", "v");
    assert.equal(await page.getByRole("button", { name: /Edit|TTL|Delete|New key/ }).count(), 0);
    await press(page, "Sign out");
    await shows(page, "h1", "This cluster requires a token.");
  });

  await t.test("every view names the cluster, even for a token limited to a prefix", async () => {
    const response = await other.send("GET", "/ui/overview");
    const { cluster: id } = (await response.json()) as { cluster: string };
    await visit(await cluster.token("narrow", "--scope", "read", "--prefix", "cart:"));
    for (const name of ["Health", "Traffic", "Keys"]) {
      await page.getByRole("link", { name, exact: true }).click();
      await shows(page, "nav [aria-current=page]", name);
      await shows(page, "#cluster", `Cluster ${id}`);
      assert.equal(await page.title(), `${name} · ${id} · NoriKV`);
    }
    await press(page, "Sign out");
    await page.locator("#cluster").waitFor({ state: "detached" });
    assert.equal(await page.title(), "NoriKV");
  });

  await t.test("an admin browses the tree, and JSON keeps its numbers", async () => {
    await visit(admin, "#keys");
    await shows(page, "#range", "Rows 1 to 3");
    assert.equal(await rows(), "cart: user/1 zebra");
    await page.getByLabel("Delimiter").selectOption("/");
    await shows(page, "#range", "Rows 1 to 5");
    await page.goBack();
    await page.getByRole("link", { name: "cart: folder" }).click();
    await page.getByRole("link", { name: /^7/ }).click();
    await shows(page, "pre.json", /^{\n {2}"id": 9007199254740993,\n/);
    await shows(page, "#facts", /Version \d+-\d+ · 72 B ·\s+expires in \d+ min/);
    await inspect(page, "ui-keys");
  });

  await t.test("a conflict overwrites nothing, and an edit keeps the expiry", async () => {
    await edit((text) => text.replace("apple", "pear"));
    await other.put("cart:7", "theirs", "&ttl=2h");
    const expiry = await other.expiry("cart:7");
    await press(page, "Save");
    await shows(page, "#value [role=status]", "Nothing was overwritten.");
    await shows(page, "pre", "theirs");
    assert.equal((await other.get("cart:7"))?.toString(), "theirs");
    await inspect(page, "ui-conflict");
    await press(page, /^Replace version/);
    await shows(page, "#value [role=status]", "Saved as version");
    await edit((text) => `${text} `);
    await save();
    assert.equal((await other.get("cart:7"))?.toString(), `${json.replace("apple", "pear")} `);
    assert.ok(expiry);
    assert.equal(await other.expiry("cart:7"), expiry);
  });

  await t.test("an edit that breaks JSON is saved only after confirmation", async () => {
    await other.put("config", '{"on":true}');
    await open("config");
    await edit(() => '{"on":true,}');
    await page.getByRole("button", { name: "Save", exact: true }).dblclick();
    await shows(page, "#json-warning", "no longer valid JSON");
    await inspect(page, "ui-json-warning");
    assert.equal((await other.get("config"))?.toString(), '{"on":true}');
    await editor.fill("{");
    await page.locator("#json-warning").waitFor({ state: "detached" });
    await press(page, "Save");
    await press(page, "Save anyway");
    await shows(page, "#value [role=status]", "Saved as version");
    assert.equal((await other.get("config"))?.toString(), "{");
  });

  await t.test("an edit keeps every other byte, also while the visitor is away", async () => {
    const text = (word: string) => `\ufeffa\r\nb\rc\n\0\u2028 ${word} é\n`;
    await other.put("lines", text("old"));
    await open("lines");
    await edit((own) => own.replace("old", "new"));
    await open("zebra");
    await page.getByRole("link", { name: "Health" }).click();
    await page.evaluate(() => (location.hash = "keys?key=lines"));
    await save();
    assert.equal((await other.get("lines"))?.toString(), text("new"));
  });

  await t.test("a value that is not UTF-8 is edited only as hex", async () => {
    await other.put("binary", Buffer.of(0xff, 0, 0x41));
    await open("binary");
    await shows(page, "pre", /000000\s+ff 00 41\s+\.\.A/);
    assert.equal(await page.getByRole("button", { name: "Text" }).count(), 0);
    await edit(() => "ff 0 42");
    await press(page, "Save");
    await shows(page, "#value [role=status]", "Invalid hex “0” on line 1");
    await editor.fill("ff 00 42");
    await save();
    assert.deepEqual(await other.get("binary"), Buffer.of(0xff, 0, 0x42));
  });

  await t.test("a value of 1 MiB shows in parts, and is edited whole", async () => {
    const value = "€".repeat(349_000);
    await other.put("large", value);
    await open("large");
    await page.getByLabel("Part").fill("2");
    await page.keyboard.press("Enter");
    assert.ok((await page.locator("pre").innerText()).length < 22_000);
    await edit((text) => `<${text}>`);
    await save();
    assert.ok((await other.get("large"))?.equals(Buffer.from(`<${value}>`)));
  });

  await t.test("selecting all and pasting replaces the whole of a large value", async () => {
    const flags = Array.from({ length: 3000 }, (_, nth) => ({ flag: `f${nth}`, on: true }));
    for (const { key, value, part, pasted } of [
      { key: "paste-json", value: JSON.stringify(flags), part: "1", pasted: "[]" },
      { key: "paste-text", value: "line\r".repeat(30_000), part: "2", pasted: "[]" },
      { key: "paste-hex", value: Buffer.alloc(20_000, 0xff), part: "2", pasted: "5b 5d" },
    ]) {
      await other.put(key, value);
      await open(key);
      await page.getByLabel("Part").fill(part);
      await page.keyboard.press("Enter");
      await press(page, "Edit");
      await editor.press("ControlOrMeta+a");
      await page.keyboard.insertText(pasted);
      await save();
      const stored = await other.get(key);
      assert.ok(stored?.equals(Buffer.from("[]")), `${key} holds ${stored?.length ?? 0} bytes`);
    }
  });

  await t.test("the way out of a conflict never undoes a change of another part", async () => {
    const head = "a".repeat(64 << 10);
    await other.put("parts", `${head}old tail`);
    await open("parts");
    await edit(() => "mine");
    await other.put("parts", `${head}their tail`);
    await press(page, "Save");
    await shows(
      page,
      "#elsewhere",
      "could overwrite changes in parts of the value that are not shown",
    );
    assert.equal(await page.getByRole("button", { name: "Replace" }).count(), 0);
    await press(page, "Discard changes");
  });

  await t.test(
    "a conflict with the same value is none, and a click reads the key again",
    async () => {
      await open("zebra");
      await edit(() => "same");
      await other.put("zebra", "same");
      await press(page, "Save");
      await shows(page, "#value [role=status]", "The key already has this value");
      await other.put("zebra", "v");
      await page.locator("#tree [aria-current=true]").click();
      await shows(page, "pre", "v");
      assert.equal((await page.locator("#value [role=status]").textContent())?.trim(), "");
    },
  );

  await t.test("a new key stays in its folder while the visitor looks at others", async () => {
    await page.getByRole("link", { name: "cart: folder" }).click();
    await press(page, "New key");
    await page.getByLabel("Key", { exact: true }).fill("new");
    await page.getByRole("link", { name: "All keys" }).click();
    await shows(page, "#tree .key", "zebra");
    await press(page, "Create");
    await shows(page, "#value:has(#facts) h2", "cart:new");
  });

  await t.test("creating needs an absent key, and markup stays text", async () => {
    await press(page, "New key");
    await page.getByLabel("Key", { exact: true }).fill("zebra");
    await editor.fill(MARKUP);
    await press(page, "Create");
    await shows(page, "#value [role=alert]", "This key already exists.");
    assert.equal((await other.get("zebra"))?.toString(), "v");
    await inspect(page, "ui-new-key");
    await page.getByLabel("Key", { exact: true }).fill(MARKUP);
    await page.getByLabel("Expires after").fill("600");
    await press(page, "Create");
    await shows(page, "pre", MARKUP);
    await shows(page, "#tree .key", MARKUP);
    assert.equal(await page.locator("main :is(img, script)").count(), 0);
    assert.ok(await other.expiry(MARKUP));
  });

  await t.test("a key of any bytes opens", async () => {
    await other.put(Buffer.from("odd:\xff&key=%41#\n ", "latin1"), "first");
    await other.put("odd:\u202etxt.exe", "second");
    await page.getByLabel("Filter by prefix").fill("odd:");
    await page.keyboard.press("Enter");
    await shows(page, "#range", "Rows 1 to 2");
    assert.equal(await rows(), "\\xe2\\x80\\xaetxt.exe \\xff&key=%41#\\x0a\\x20");
    await page.locator("#tree .key").last().click();
    await shows(page, "pre", "first");
  });

  await t.test("a deletion asks first, and takes only the version shown", async () => {
    await open("zebra");
    await press(page, "Delete…");
    await shows(page, "#question", /at version \d+-\d+/);
    await other.put("zebra", "newer");
    await press(page, "Delete key");
    await shows(page, "#value [role=status]", "Nothing was deleted.");
    await shows(page, "pre", "newer");
    await press(page, "Delete…");
    await press(page, "Delete key");
    await shows(page, "#absent", "Key not found.");
    assert.equal(await other.get("zebra"), undefined);
  });

  await t.test("a folder comes page by page, and each page is one request", async () => {
    const keys = Array.from(
      { length: 250 },
      (_, nth) => `many:${1000 + nth}${nth % 2 ? "" : ":in"}`,
    );
    assert.ok(
      (
        await other.send("POST", "/batch", {
          writes: keys.map((key) => ({ op: "put", key, value: "v" })),
        })
      ).ok(),
    );
    const limits: (string | null)[] = [];
    page.on("request", (request) => {
      if (request.url().includes("prefix=many"))
        limits.push(new URL(request.url()).searchParams.get("limit"));
    });
    await page.evaluate(() => (location.hash = "keys?prefix=many:"));
    const seen = [];
    for (const range of ["Rows 1 to 100", "Page 2: 100 rows", "Page 3: 50 rows"]) {
      await shows(page, "#range", range);
      await shows(page, "#snapshot", "Each page is a new snapshot.");
      seen.push(await rows());
      if (seen.length < 3) await press(page, "Next page");
    }
    assert.equal(seen.join(" "), keys.map((key) => key.replace(/^many:|in$/g, "")).join(" "));
    assert.deepEqual(limits, ["101", "101", "101"]);
    await press(page, "Previous page");
    await shows(page, "#range", "Page 2: 100 rows");
  });

  await t.test("a TTL follows the node's clock, and a revoked token ends the session", async () => {
    const token = await cluster.token("brief", "--scope", "read");
    await page.clock.setSystemTime(Date.now() + 3 * 3600_000);
    await visit(token, "#keys?key=cart:7");
    await shows(page, "#facts", /expires in 1\d\d min/);
    await cluster.run("token", "revoke", token.split("_")[1] ?? "");
    await press(page, "List");
    await shows(page, "[role=alert]", "it may be mistyped, expired or revoked");
    await enter(page, admin);
    await shows(page, "h1", "You can read and write all keys.");
  });

  await t.test("it follows changes, also while a node is killed", async () => {
    await page.evaluate(() => (location.hash = "keys?prefix=cart:&key=cart:8"));
    await press(page, "Watch changes");
    await shows(page, "#changes", "Watching.");
    cluster.signal(3, "SIGKILL");
    await cluster.run("put", "cart:8", "changed");
    await cluster.run("put", "cart:9", "brief", "--ttl", "1s");
    await cluster.run("put", "cart:10", "new");
    await shows(page, "pre", "changed");
    await shows(page, "#tree .key", "10");
    await shows(page, "#changes li", /cart:9\s+expired/);
    await inspect(page, "ui-follow");
    cluster.signal(1, "SIGSTOP");
    await shows(page, "#changes [role=alert]", "The watch has stopped.");
  });
});
