/** SQLite in its fastest durable form: the VFS `opfs-sahpool`, a WAL, and prepared statements. */

import load from "@sqlite.org/sqlite-wasm";

import type { Entry } from "./engines.ts";

export type Command =
  | { open: string }
  | { entries: Entry[]; sync: boolean }
  | { keys: string[] }
  | { from: string; limit: number }
  | { close: true };

async function open(name: string) {
  const sqlite = await load();
  const pool = await sqlite.installOpfsSAHPoolVfs({ name });
  const db = new pool.OpfsSAHPoolDb("/kv");
  db.exec(`PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA cache_size = -32768;
    CREATE TABLE IF NOT EXISTS kv (key TEXT PRIMARY KEY, value TEXT) WITHOUT ROWID`);
  if (db.selectValue("PRAGMA journal_mode") !== "wal") throw new Error("SQLite has no WAL");
  const [begin, commit] = [db.prepare("BEGIN"), db.prepare("COMMIT")];
  const put = db.prepare("INSERT OR REPLACE INTO kv VALUES (?, ?)");
  const get = db.prepare("SELECT value FROM kv WHERE key = ?");
  const scan = db.prepare("SELECT key, value FROM kv WHERE key >= ? ORDER BY key LIMIT ?");
  let syncs: boolean | undefined;
  const run = (command: Command): unknown => {
    if ("entries" in command) {
      if (syncs !== command.sync)
        db.exec(`PRAGMA synchronous = ${command.sync ? "FULL" : "NORMAL"}`);
      syncs = command.sync;
      begin.stepReset();
      for (const entry of command.entries) put.bind(entry).stepReset();
      commit.stepReset();
    } else if ("keys" in command) {
      return command.keys.map((key) => {
        const value = get.bind([key]).step() ? get.getString(0) : undefined;
        get.reset();
        return value;
      });
    } else if ("from" in command) {
      const entries = [];
      for (scan.bind([command.from, command.limit]); scan.step();)
        entries.push([scan.getString(0), scan.getString(1)]);
      scan.reset();
      return entries;
    } else {
      db.close();
      pool.pauseVfs();
    }
    return undefined;
  };
  return { run, version: sqlite.version.libVersion };
}

let store: Awaited<ReturnType<typeof open>> | undefined;

onmessage = async ({ data }: MessageEvent<Command>) => {
  try {
    postMessage("open" in data ? (store = await open(data.open)).version : store?.run(data));
  } catch (error) {
    postMessage(new Error(String(error)));
  }
};
