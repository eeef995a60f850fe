import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { inspect } from "node:util";

import { Client } from "../src/node.ts";
import { discover } from "../src/node/discovery.ts";

const pem = (name: string) => `-----BEGIN CERTIFICATE-----\n${name}\n`;
const CLUSTER = {
  "norikv-data/node-10/norikv.toml": 'http = "0.0.0.0:3"\n[advertise]\nhttp = "db.invalid:3"',
  "norikv-data/node-2/norikv.toml": "http = '127.0.0.1:2' # a comment",
  "norikv-data/node-3/log": "",
  "norikv-data/authority/ca.crt": pem("folder"),
};

/** Makes a working directory with `files`, and an environment with only `variables` of ours. */
function enter(t: TestContext, files: Record<string, string>, variables = {}): void {
  const [before, folder] = [process.cwd(), mkdtempSync(join(tmpdir(), "norikv-client-"))];
  process.chdir(folder);
  t.after(() => {
    process.chdir(before);
    rmSync(folder, { recursive: true });
  });
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content);
  }
  const unset = { NORIKV_ENDPOINTS: "", NORIKV_TOKEN: "", NORIKV_CA: "", NORIKV_DATA_DIR: "" };
  Object.assign(process.env, unset, variables);
}

test("the folder of dev gives its nodes, and no authority without a token", (t) => {
  enter(t, CLUSTER);
  const endpoints = ["127.0.0.1:2", "db.invalid:3"];
  assert.deepEqual(discover(), { endpoints, token: undefined, authority: undefined });
});

test("the operator's folder gives its members, token and authority", (t) => {
  const members = 'revision = 3\njoined = ["127.0.0.1:4"]\nremoved = ["db.invalid:3"]';
  enter(t, { ...CLUSTER, "norikv-data/members": members, "norikv-data/token": "admin" });
  const endpoints = ["127.0.0.1:2", "127.0.0.1:4"];
  assert.deepEqual(discover(), { endpoints, token: "admin", authority: pem("folder") });
});

test("arguments come before the environment, and that before the folder", (t) => {
  const variables = { NORIKV_ENDPOINTS: "a:1", NORIKV_TOKEN: "app", NORIKV_CA: "own.crt" };
  enter(t, { ...CLUSTER, "own.crt": pem("own") }, { ...variables, NORIKV_DATA_DIR: "norikv-data" });
  assert.deepEqual(discover(), { endpoints: "a:1", token: "app", authority: pem("own") });
  assert.deepEqual(Object.values(discover("b:1", "t", pem("text"))), ["b:1", "t", pem("text")]);
});

test("a named cluster does not get the token of a folder", (t) => {
  enter(t, { ...CLUSTER, "norikv-data/token": "admin" }, { NORIKV_DATA_DIR: "norikv-data" });
  assert.deepEqual(discover("a:1"), { endpoints: "a:1", token: undefined, authority: undefined });
});

test("an error names the missing or damaged file", (t) => {
  enter(t, { "bad/norikv.toml": "http =", "empty.crt": "" });
  const refuses = (make: () => Client, message: RegExp) =>
    assert.throws(make, { code: "invalid", message });
  refuses(() => new Client(), /no cluster in .*norikv-data/);
  refuses(() => new Client("a:1", { ca: "gone.crt" }), /gone.crt: ENOENT/);
  refuses(() => new Client("a:1", { ca: "empty.crt" }), /empty.crt has no certificate/);
  process.env.NORIKV_DATA_DIR = "bad";
  refuses(() => new Client(), /norikv.toml is malformed/);
});

test("a token in the wrong argument is refused, and is not quoted", (t) => {
  enter(t, {});
  const token = `norikv_0123abcd_${"s".repeat(43)}`;
  const isQuiet = (error: Error) => error.name === "NoriKVError" && !inspect(error).includes("sss");
  assert.throws(() => new Client(token), isQuiet);
  assert.throws(() => new Client(`${token}:1`), isQuiet);
  assert.throws(() => new Client("127.0.0.1:1", { ca: token }), isQuiet);
});
