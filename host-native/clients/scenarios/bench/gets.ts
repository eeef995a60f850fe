/** Prints the CPU microseconds per get. Arguments: LIBRARY GETS CONCURRENCY. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { argv, cpuUsage, env } from "node:process";

import { Redis } from "ioredis";
import { Client } from "norikv-client";

const KEY = "bench";
const VALUE_BYTES = 100;
const [library, gets, concurrency] = [argv[2], Number(argv[3]), Number(argv[4])];

type Get = () => Promise<Uint8Array | null | undefined>;

async function measure(get: Get): Promise<number> {
  let remaining = gets;
  async function work() {
    while (remaining-- > 0) assert.equal((await get())?.length, VALUE_BYTES);
  }
  const began = cpuUsage();
  await Promise.all(Array.from({ length: concurrency }, work));
  const { user, system } = cpuUsage(began);
  return (user + system) / gets;
}

async function report(get: Get) {
  await measure(get); // Warm-up.
  console.log(String(await measure(get)));
}

if (library === "norikv") {
  const db = new Client();
  await report(() => db.get(KEY));
} else {
  assert.ok(env.REDIS_URL && env.NORIKV_CA);
  const tls = { ca: readFileSync(env.NORIKV_CA) };
  const db = new Redis(env.REDIS_URL, { password: env.NORIKV_TOKEN, tls });
  await report(() => db.getBuffer(KEY));
  db.disconnect();
}
