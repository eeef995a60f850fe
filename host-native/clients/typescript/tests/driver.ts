/** The driver for the shared scenarios. `../../scenarios/README.md` defines its protocol. */

import { createHook } from "node:async_hooks";
import { Buffer } from "node:buffer";
import { subscribe } from "node:diagnostics_channel";
import type { Agent } from "node:http";
import type { Socket } from "node:net";
import process, { stdin, stdout } from "node:process";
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
  endpoints?: string;
  token?: string;
  timeout_ms?: number;
  attempt_timeout_ms?: number;
  calls: Call[];
  at: number;
  after_scan?: boolean;
}

type Op = (call: Call, options: { signal?: AbortSignal }) => unknown;

// Pending timers are this client's background tasks. The hook also sees those after `unref`.
const timers = new Set<number>();
createHook({
  init(id, type) {
    if (type === "Timeout") timers.add(id);
  },
  destroy: (id) => timers.delete(id),
}).enable();

// A connection is idle from the end of a response until its next request.
const socketOf = new WeakMap<object, Socket>();
const idleSockets = new Set<Socket>();
subscribe("undici:client:sendHeaders", (message) => {
  const { request, socket } = message as { request: object; socket: Socket };
  socketOf.set(request, socket);
  idleSockets.delete(socket);
});
subscribe("undici:request:trailers", (message) => {
  const socket = socketOf.get((message as { request: object }).request);
  if (socket) idleSockets.add(socket);
});
// Without WebAssembly, the client uses Node's agents instead.
const agents = new Set<Agent>();
subscribe("http.client.request.start", (message) => {
  agents.add((message as { request: { agent: Agent } }).request.agent);
});

/** A client has no `close`: its idle connections time out. This spares the runner that wait. */
function closeIdleConnections() {
  for (const socket of idleSockets) socket.destroy();
  idleSockets.clear();
  for (const { freeSockets } of agents)
    for (const socket of Object.values(freeSockets).flat()) socket?.destroy();
}

let db: Client;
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

const ops: Record<string, Op> = {
  connect(call) {
    closeIdleConnections();
    db = new Client(call.endpoints?.split(","), {
      token: call.token,
      timeoutMs: call.timeout_ms,
      attemptTimeoutMs: call.attempt_timeout_ms,
    });
    return null;
  },
  close() {
    watch?.close();
    closeIdleConnections();
    return null;
  },
  tasks: () => timers.size,
  parallel: ({ calls }) => Promise.all(calls.map(answer)),
  async cancel({ calls, at }) {
    const controller = new AbortController();
    const { signal } = controller;
    let pointsLeft = at;
    // The hook runs whenever an `await` resumes, and before each I/O callback.
    const hook = createHook({
      before() {
        if (--pointsLeft === 0) queueMicrotask(() => controller.abort());
      },
    }).enable();
    try {
      for (const call of calls) await perform(call, { signal });
      // A later abort may come after the last response.
      if (at === 1) throw new Error("the client ignored its signal");
    } catch (error) {
      if (error !== signal.reason) throw error;
    } finally {
      hook.disable();
    }
    // An aborted watch must close by itself, but a lock that was returned is the caller's.
    if (!signal.aborted) watch?.close();
    watch = undefined;
    await lock?.release();
    return signal.aborted;
  },
  on_signal({ key }) {
    process.on("SIGUSR2", () => void db.incr(bytes(key)));
    return null;
  },
  async get({ key }, options) {
    const entry = await db.getEntry(bytes(key), options);
    if (!entry) return null;
    const expires = entry.expiresAtMs !== undefined;
    return { value: chars(entry.value), version: entry.version, expires };
  },
  get_many: async ({ keys, atomic }) => (await db.getMany(keys.map(bytes), { atomic })).map(chars),
  put(call, options) {
    const settings = { ttlMs: call.ttl_ms, ifAbsent: call.if_absent, ...condition(call) };
    return db.put(bytes(call.key), bytes(call.value), { ...settings, ...options });
  },
  delete: (call) => db.delete(bytes(call.key), condition(call)),
  incr: async ({ key, by }, options) => String(await db.incr(bytes(key), BigInt(by), options)),
  expire: ({ key, ttl_ms }) => db.expire(bytes(key), { ttlMs: ttl_ms }),
  persist: ({ key }) => db.persist(bytes(key)),
  async batch({ writes }, options) {
    const results = await db.batch(
      writes.map(([key, value]) =>
        value === null
          ? { op: "delete", key: bytes(key) }
          : { op: "put", key: bytes(key), value: bytes(value) },
      ),
      { ...options, returnErrors: true },
    );
    return results.map(({ error }) => error?.code ?? "ok");
  },
  async scan(call, options) {
    const pairs = [];
    const scan = db.scan({
      ...range(call),
      reverse: call.reverse,
      pageSize: call.page,
      ...options,
    });
    for await (const { key, value } of scan) {
      pairs.push([chars(key), chars(value)]);
      if (pairs.length === 1 && "writes" in call) await perform({ ...call, op: "batch" }, options);
    }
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
  transfer: (call, options) =>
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
    }, options),
  async watch({ prefix = "", after_scan }, options) {
    watch?.close();
    const scan = after_scan ? db.scan({ prefix: bytes(prefix) }) : undefined;
    await scan?.[Symbol.asyncIterator]().next();
    watch = await db.watch(bytes(prefix), { cursor: scan?.cursor, ...options });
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
  async lock({ key, ttl_ms, wait_ms }, options) {
    const taken = await db.lock(bytes(key), { ttlMs: ttl_ms, waitMs: wait_ms, ...options });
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

const perform: Op = (call, options) => {
  const op = ops[call.op];
  if (!op) throw new Error(`there is no op ${call.op}`);
  return op(call, options);
};

async function answer(call: Call): Promise<object> {
  try {
    return { ok: await perform(call, {}) };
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
