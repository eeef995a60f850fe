/** The options that many calls share. */

import { only } from "./arguments.ts";
import { IdempotencyKey } from "./call.ts";
import { invalid } from "./error.ts";

const LEVELS = ["linearizable", "per_group", "lease", "follower", "stale_ok"] as const;

export type Consistency = (typeof LEVELS)[number];

export interface CallOptions {
  /** Cancels the call, which rejects with the signal's reason. A cancelled write may still apply. */
  signal?: AbortSignal | undefined;
}

export interface ReadOptions extends CallOptions {
  /** `"linearizable"` by default. */
  consistency?: Consistency | undefined;
}

export interface WriteOptions extends CallOptions {
  /** Equal calls with this key apply once, even from different processes, for up to ten minutes. */
  idempotencyKey?: string | undefined;
}

export const READ_OPTIONS = ["signal", "consistency"];
export const WRITE_OPTIONS = ["signal", "idempotencyKey"];

/** Like `only`, but ignores the index that `keys.map(db.get, db)` passes in place of options. */
export function checkOptions(what: string, options: unknown, names: readonly string[]): void {
  if (typeof options !== "number") only(what, options, names);
}

export function signalOf({ signal }: CallOptions): AbortSignal | undefined {
  // `instanceof` fails for the signals of another realm, as under Jest.
  if (signal === undefined || "throwIfAborted" in (Object(signal) as object)) return signal;
  throw invalid("signal must be an AbortSignal");
}

/** The query parameter, which is left out for the default. `keys` is the number of keys to read. */
export function consistencyOf({ consistency }: ReadOptions, keys = Infinity): string | undefined {
  if (consistency === "linearizable") return undefined;
  // Release 0.1.3 rejects this name. These levels give the same guarantee.
  if (consistency === "per_group") return keys === 1 ? undefined : "follower";
  if (consistency === undefined || LEVELS.includes(consistency)) return consistency;
  throw invalid(`consistency must be one of ${LEVELS.join(", ")}`);
}

/** The fields that `options` give to the request of a write. */
export function writeFields(options: WriteOptions) {
  const key: unknown = options.idempotencyKey;
  // Nodes strip quotes, and HTTP strips spaces, which would make different keys equal.
  if (key !== undefined && (typeof key !== "string" || !/^[!#-~]+$/.test(key))) {
    throw invalid("idempotencyKey must be printable ASCII without spaces or double quotes");
  }
  return { idempotency: new IdempotencyKey(key, key === undefined), signal: signalOf(options) };
}
