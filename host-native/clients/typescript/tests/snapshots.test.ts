/** Scans and counts stay on one snapshot, and keep it no longer than they need it. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { promisify } from "node:util";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

import { Client, type Scan, text } from "../src/node.ts";
import { type Reply, type Seen, freeze, header, json, ndjson, node } from "./mock.ts";
import { refuse, until, version } from "./mock.ts";

const [PLAIN, STRICT] = ["watch-cursor=body", "watch-cursor=body, snapshot"];
const RENEWAL = "PUT /snapshot?cursor=nkc1.ab";
const RELEASE = "DELETE /snapshot?cursor=nkc1.ab";
const accepted = json("", 202);
const lost = refuse("snapshot_lost");

function page(keys: string, continuity?: string, hasMore = true): Reply {
  const entries = Array.from(keys, (key) => ({ key, value: "", version: version(1) }));
  return json(ndjson([{ cursor: "watch" }, ...entries]), 200, {
    ...(continuity && { "norikv-snapshot": continuity }),
    ...(hasMore && { "norikv-cursor": `nkc1.${keys}` }),
  });
}

const step = (count: number, continuity: string, continuation?: string) =>
  json({ count, continuation }, 200, { "norikv-snapshot": continuity });

const pinRequests = (seen: Seen[]) =>
  seen
    .filter(({ url }) => url.startsWith("/snapshot"))
    .map(({ method, url }) => `${method} ${url}`);

const parameter = (seen: Seen[], name: string) => seen.map(({ query }) => query.get(name));

async function keysOf(scan: Scan, keys: string[] = []): Promise<string> {
  for await (const { key } of scan) keys.push(text(key));
  return keys.join("");
}

/** Collects the pending renewal timers, which fire only through `fire`. */
function renewalTimers(t: TestContext) {
  const pending = new Map<unknown, () => void>();
  const [set, clear] = [setTimeout, clearTimeout];
  t.mock.method(globalThis, "setTimeout", (run: () => void, ms: number, ...rest: []) => {
    if (ms !== 10_000) return set(run, ms, ...rest);
    const timer = {};
    pending.set(timer, run);
    return timer;
  });
  t.mock.method(globalThis, "clearTimeout", (timer?: NodeJS.Timeout) => {
    if (!pending.delete(timer)) clear(timer);
  });
  const fire = () => {
    const due = [...pending.values()];
    pending.clear();
    for (const run of due) run();
  };
  return { pending, fire };
}

test("a complete scan is strict, and leaves nothing to renew", async (t) => {
  const { pending } = renewalTimers(t);
  const { endpoint, seen } = await node(t, page("ab", "new"), page("c", "same", false));
  const db = new Client(endpoint);
  assert.equal(await keysOf(db.scan({ consistency: "linearizable" })), "abc");
  assert.equal(pending.size, 0);
  await keysOf(db.scan());
  assert.deepEqual(header(seen, "prefer"), [STRICT, STRICT, STRICT]);
  assert.deepEqual(parameter(seen, "cursor"), [null, "nkc1.ab", null]);
});

test("the first few keys take one request and no pin", async (t) => {
  const { endpoint, seen } = await node(t, page("ab", "new"));
  const db = new Client(endpoint);
  for (let nth = 0; nth < 2; nth++) assert.equal(await keysOf(db.scan({ limit: 2 })), "ab");
  assert.deepEqual(header(seen, "prefer"), [PLAIN, PLAIN]);
});

test("a scan releases its snapshot at its limit", async (t) => {
  const { endpoint, seen } = await node(t, page("a", "new"), page("ab", "same"), accepted);
  assert.equal(await keysOf(new Client(endpoint).scan({ limit: 3 })), "aab");
  await until(() => seen.length === 3);
  assert.deepEqual(header(seen, "prefer"), [PLAIN, STRICT, undefined]);
  assert.deepEqual(pinRequests(seen), [RELEASE]);
});

test("a scan without a snapshot renews nothing", async (t) => {
  const { pending } = renewalTimers(t);
  const { endpoint } = await node(t, page("a"), page("b", "none"));
  const iterator = new Client(endpoint).scan()[Symbol.asyncIterator]();
  for (let nth = 0; nth < 2; nth++) {
    await iterator.next();
    assert.equal(pending.size, 0);
  }
});

for (const end of ["return", "abort", "collection"]) {
  test(`an idle iterator renews until its ${end}`, async (t) => {
    const { pending, fire } = renewalTimers(t);
    // A failed renewal is no reason to stop.
    const { endpoint, seen } = await node(t, page("ab", "new"), refuse("internal"), accepted);
    const controller = new AbortController();
    const scan = new Client(endpoint).scan({ signal: controller.signal });
    const iterators = [scan[Symbol.asyncIterator]()];
    await iterators[0]?.next();
    setFlagsFromString("--expose-gc");
    const collect = async () => {
      // The mock's record of calls has stack traces, which refer to the iterator.
      for (const timer of [setTimeout, clearTimeout])
        (timer as unknown as ReturnType<typeof t.mock.fn>).mock.resetCalls();
      await setImmediate();
      (runInNewContext("gc") as () => void)();
    };
    for (const requests of [2, 3]) {
      await collect();
      fire();
      await until(() => seen.length === requests);
    }
    if (end === "return") await iterators[0]?.return?.();
    else if (end === "abort") controller.abort();
    else iterators.pop();
    await collect();
    fire();
    await until(() => seen.length === 4);
    assert.deepEqual([pinRequests(seen), pending.size], [[RENEWAL, RENEWAL, RELEASE], 0]);
  });
}

test("neither an open iterator nor a frozen release keeps the process alive", async (t) => {
  const { endpoint, seen } = await node(t, page("ab", "new"), page("ab", "new"), freeze);
  const program = `
    import { Client } from "${new URL("../src/node.ts", import.meta.url).href}";
    const scan = new Client("${endpoint}", { attemptTimeoutMs: 60_000 }).scan();
    await (globalThis.open = scan[Symbol.asyncIterator]()).next();
    for await (const entry of scan) break;`;
  const options = ["--import", "tsx", "--input-type=module", "--eval", program];
  await promisify(execFile)(process.execPath, options, { timeout: 30_000 });
  assert.deepEqual(pinRequests(seen), [RELEASE]);
});

test("per_group is sent as a level that 0.1.3 knows", async (t) => {
  const { endpoint, seen } = await node(t, refuse("forbidden"));
  const db = new Client(endpoint);
  const options = { consistency: "per_group" } as const;
  await assert.rejects(keysOf(db.scan(options)));
  await assert.rejects(db.count(options));
  await assert.rejects(db.getMany(["a", "b"], options));
  await assert.rejects(db.getEntry("a", options));
  await assert.rejects(db.get("a", options));
  assert.deepEqual(parameter(seen, "consistency"), [
    "follower",
    "follower",
    "follower",
    null,
    null,
  ]);
  assert.deepEqual(header(seen, "prefer").slice(0, 2), [PLAIN, undefined]);
});

test("a scan never mixes states", async (t) => {
  for (const second of [lost, page("c", "new"), page("c")]) {
    const { endpoint, seen } = await node(t, lost, page("ab", "new"), second);
    const keys: string[] = [];
    const error = { code: "snapshot_lost", applied: "no" };
    await assert.rejects(keysOf(new Client(endpoint).scan(), keys), error);
    assert.deepEqual(keys, ["a", "b"]);
    assert.deepEqual(parameter(seen, "cursor"), [null, null, "nkc1.ab"]);
  }
});

test("a count and a dry run start again", async (t) => {
  const dryRun = (db: Client) => db.deleteRange({ prefix: "a", dryRun: true });
  for (const read of [(db: Client) => db.count(), dryRun]) {
    for (const second of [lost, step(50, "new")]) {
      const replies = [step(100, "new", "x"), second, step(1, "new", "y"), step(2, "same")];
      const { endpoint, seen } = await node(t, ...replies);
      assert.equal(await read(new Client(endpoint)), 3);
      assert.deepEqual(parameter(seen, "continuation"), [null, "x", null, "y"]);
      assert.deepEqual(header(seen, "prefer"), Array(4).fill("snapshot"));
    }
  }
});

test("restarts are bounded", async (t) => {
  const { endpoint, seen } = await node(t, lost);
  const db = new Client(endpoint);
  await assert.rejects(db.count(), { code: "snapshot_lost" });
  await assert.rejects(keysOf(db.scan()), { code: "snapshot_lost" });
  assert.equal(seen.length, 8);
});

test("a slow snapshot gets a long attempt, at a node that has responded", async (t) => {
  const reads: [(db: Client) => Promise<unknown>, Reply][] = [
    [(db) => keysOf(db.scan()), page("a", "new", false)],
    [(db) => db.count(), step(1, "new")],
    [(db) => db.getMany(["a", "b"]), json({ results: [{ exists: false }, { exists: false }] })],
  ];
  for (const [read, result] of reads) {
    const contended: Reply = (response, request) => {
      const hasTime = Number(request.query.get("timeout_ms")) > 14_000;
      (hasTime ? result : refuse("timed_out"))(response, request);
    };
    const nodes = await Promise.all([1, 2, 3].map(() => node(t, contended)));
    await read(new Client(nodes.map(({ endpoint }) => endpoint)));
    assert.deepEqual(
      nodes.map(({ seen }) => seen.length),
      [1, 2, 0],
    );
  }
});
