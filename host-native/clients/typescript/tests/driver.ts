/** The driver for the shared scenarios. `../../scenarios/README.md` defines its protocol. */

import { Buffer } from "node:buffer";
import { stdin, stdout } from "node:process";
import { createInterface } from "node:readline";

import { Client, NoriKVError, text } from "norikv-client";
import type { Lock, Range, Step, Watch, WatchEvent } from "norikv-client";

type Pair = [key: string, value: string | null];
type StepLine = [op: "get" | "put" | "delete" | "incr", key: string, argument: string];

/** The arguments of all calls. */
interface Call {
  op: string;
  key: string;
  keys: string[];
  value: string;
  by: string;
  atomic?: boolean;
  ttl_ms?: number;
  wait_ms: number;
  if_version?: string;
  if_absent?: boolean;
  writes: Pair[];
  prefix?: string;
  start?: string;
  end?: string;
  reverse?: boolean;
  page?: number;
  confirm?: boolean;
  compare?: Pair[];
  then?: StepLine[];
  else?: StepLine[];
  source: string;
  target: string;
  amount: string | number;
  count: number;
}

const db = new Client();
let watch: Watch | undefined;
let events: AsyncIterator<WatchEvent, unknown> | undefined;
let lock: Lock | undefined;

const bytes = (chars: string) => Buffer.from(chars, "latin1");
const chars = (data?: Uint8Array) => (data ? Buffer.from(data).toString("latin1") : null);
const condition = (call: Call) => (call.if_version ? { ifVersion: call.if_version } : {});

function range(call: Call): Range {
  const parts = (["prefix", "start", "end"] as const).filter((part) => part in call);
  return Object.fromEntries(parts.map((part) => [part, bytes(call[part] ?? "")]));
}

function step([op, name, argument]: StepLine): Step {
  const key = bytes(name);
  if (op === "put") return { op, key, value: bytes(argument) };
  return op === "incr" ? { op, key, by: BigInt(argument) } : { op, key };
}

const ops: Record<string, (call: Call) => Promise<unknown>> = {
  async get({ key }) {
    const entry = await db.getEntry(bytes(key));
    if (!entry) return null;
    const expires = entry.expiresAtMs !== undefined;
    return { value: chars(entry.value), version: entry.version, expires };
  },
  get_many: async ({ keys, atomic }) => (await db.getMany(keys.map(bytes), { atomic })).map(chars),
  put(call) {
    const options = { ttlMs: call.ttl_ms, ifAbsent: call.if_absent, ...condition(call) };
    return db.put(bytes(call.key), bytes(call.value), options);
  },
  delete: (call) => db.delete(bytes(call.key), condition(call)),
  incr: async ({ key, by }) => String(await db.incr(bytes(key), BigInt(by))),
  expire: ({ key, ttl_ms }) => db.expire(bytes(key), { ttlMs: ttl_ms }),
  persist: ({ key }) => db.persist(bytes(key)),
  async batch({ writes }) {
    const results = await db.batch(
      writes.map(([key, value]) =>
        value === null
          ? { op: "delete", key: bytes(key) }
          : { op: "put", key: bytes(key), value: bytes(value) },
      ),
    );
    return results.map(({ error }) => error?.code ?? "ok");
  },
  async scan(call) {
    const pairs = [];
    const scan = db.scan({ ...range(call), reverse: call.reverse, pageSize: call.page });
    for await (const { key, value } of scan) pairs.push([chars(key), chars(value)]);
    return pairs;
  },
  count: (call) => db.count(range(call)),
  delete_range: (call) => db.deleteRange({ ...range(call), confirm: call.confirm }),
  async txn(call) {
    const { succeeded, results } = await db.txn({
      compare: (call.compare ?? []).map(([key, value]) =>
        value === null
          ? { key: bytes(key), exists: false }
          : { key: bytes(key), value: bytes(value) },
      ),
      then: (call.then ?? []).map(step),
      else: (call.else ?? []).map(step),
    });
    return { succeeded, values: results.map(({ value }) => chars(value)) };
  },
  transfer: (call) =>
    db.run(async (tx) => {
      const [source, target, amount] = [
        bytes(call.source),
        bytes(call.target),
        BigInt(call.amount),
      ];
      const number = async (key: Uint8Array) => BigInt(text(await tx.get(key)) ?? 0);
      const [from, to] = await Promise.all([number(source), number(target)]);
      if (from < amount) return false;
      tx.put(source, String(from - amount));
      tx.put(target, String(to + amount));
      return true;
    }),
  async watch({ prefix = "" }) {
    watch?.close();
    watch = await db.watch(bytes(prefix));
    events = watch[Symbol.asyncIterator]();
    return null;
  },
  async events({ count }) {
    const pairs = [];
    while (pairs.length < count) {
      const next = await events?.next();
      if (!next || next.done) throw new Error("there is no watch");
      pairs.push([chars(next.value.key), chars(next.value.value)]);
    }
    return pairs;
  },
  async lock({ key, ttl_ms, wait_ms }) {
    const taken = await db.lock(bytes(key), { ttlMs: ttl_ms, waitMs: wait_ms });
    lock = taken ?? lock;
    return taken?.token ?? null;
  },
  async unlock() {
    await lock?.release().catch((error: unknown) => {
      if (!(error instanceof NoriKVError && error.code === "lock_lost")) throw error;
    });
    return null;
  },
};

async function answer(call: Call): Promise<object> {
  const op = ops[call.op];
  if (!op) throw new Error(`there is no op ${call.op}`);
  try {
    return { ok: await op(call) };
  } catch (error) {
    if (!(error instanceof NoriKVError)) throw error;
    return { error: { code: error.code, applied: error.applied } };
  }
}

// Without top-level `await`, this file also runs in a project of CommonJS.
void (async () => {
  for await (const line of createInterface({ input: stdin })) {
    stdout.write(`${JSON.stringify(await answer(JSON.parse(line) as Call))}\n`);
  }
  watch?.close();
})();
