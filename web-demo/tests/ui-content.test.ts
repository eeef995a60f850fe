/** How the console converts keys and values, on seeded random bytes. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { decode, encode, fromPercent, toPercent } from "../src/live/keys/bytes";
import { brokenJson, Content, valueOf } from "../src/live/keys/content";

/** Picks `count` of `items`, the same for each `seed`. */
function pick<T>(seed: number, count: number, items: readonly T[]) {
  let state = seed;
  return Array.from({ length: count }, () => {
    state = (state * 48_271) % 0x7fff_ffff;
    return items[state % items.length] as T;
  });
}

const BYTES = Array.from({ length: 256 }, (_, byte) => byte);
const PIECES = ["a", " ", "\r", "\n", "\r\n", "\0", "\ufeff", "é", "€", "😀"];

test("an untouched draft gives back a value of several parts", () => {
  for (let seed = 1; seed <= 6; seed++) {
    const value =
      seed % 2
        ? encode(pick(seed, 70_000, PIECES).join(""))
        : Uint8Array.from(pick(seed, 40_000, BYTES));
    const content = new Content(value);
    assert.deepEqual(content.formats, seed % 2 ? ["text", "hex"] : ["hex"]);
    for (const format of content.formats as ("text" | "hex")[]) {
      assert.ok(content.parts(format) > 1);
      const draft = content.draft(format);
      // An editor changes every carriage return.
      assert.ok(draft && !draft.text.includes("\r"));
      assert.ok(Buffer.from(valueOf(draft)).equals(value), `seed ${seed}, ${format}`);
    }
  }
});

test("the parts of a text split no character", () => {
  const text = pick(1, 200_000, ["a", "é", "€", "😀"]).join("");
  const content = new Content(encode(text));
  const parts = Array.from({ length: content.parts("text") }, (_, part) =>
    content.show("text", part),
  );
  assert.ok(parts.length > 1 && parts.join("") === text);
});

test("a text with a carriage return and its sign has no draft as text", () => {
  assert.equal(new Content(encode("\r␍")).draft("text"), undefined);
  const draft = new Content(encode("␍")).draft("text");
  assert.equal(draft && decode(valueOf(draft)), "␍");
});

test("indenting JSON changes only the space between its tokens", () => {
  const json = String.raw` {"a":1e999 , "a":"{\" ,:\\","b":[ ],"c":[{}]}`;
  const lines = [
    "{",
    '  "a": 1e999,',
    String.raw`  "a": "{\" ,:\\",`,
    '  "b": [],',
    '  "c": [',
    "    {}",
    "  ]",
    "}",
  ];
  assert.equal(new Content(encode(json)).show("json", 0), lines.join("\n"));
});

test("deeply nested JSON grows by a bounded factor", () => {
  const content = new Content(encode("[".repeat(32_000) + "]".repeat(32_000)));
  assert.ok(content.formats.includes("json"));
  assert.ok(content.parts("json") < 40);
});

test("only an edit that turns JSON into invalid JSON causes a warning", () => {
  const warns = (before: string, text: string, format: "text" | "hex" = "text") =>
    brokenJson(encode(before), { format, text, hasReturns: true }) !== undefined;
  for (const text of ["", "{", "[1,]"]) assert.ok(warns("{}", text), text);
  for (const text of ["null", "[1,␍\n2]"]) assert.ok(!warns("{}", text), text);
  for (const before of ["{", "42", "text"]) assert.ok(!warns(before, "{{"), before);
  assert.deepEqual(
    ["7b", "ff", "5b 5d", "7"].map((text) => warns("{}", text, "hex")),
    [true, true, false, false],
  );
});

test("an address holds any key", () => {
  for (let seed = 1; seed <= 50; seed++) {
    const key = Uint8Array.from(pick(seed, seed, BYTES));
    assert.deepEqual(fromPercent(new URL(`http://node/ui#${toPercent(key)}`).hash.slice(1)), key);
  }
});
