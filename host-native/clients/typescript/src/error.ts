/** Why a call failed, and whether its write was applied. */

/** Whether a write took effect. It is "no" for a read. */
export type Applied = "yes" | "no" | "unknown";

/** The codes of the server, and the client's own three at the end. */
export type ErrorCode =
  | "invalid"
  | "several_groups"
  | "unauthenticated"
  | "forbidden"
  | "not_found"
  | "not_a_number"
  | "overflow"
  | "compacted"
  | "snapshot_lost"
  | "idempotency_expired"
  | "precondition_failed"
  | "too_large"
  | "idempotency_mismatch"
  | "overloaded"
  | "corrupt"
  | "internal"
  | "no_leader"
  | "not_leader"
  | "timed_out"
  | "no_space"
  | "unreachable"
  | "bad_response"
  | "lock_lost";

const BRAND = Symbol.for("norikv-client.error");

/** Every error of the client. */
export class NoriKVError extends Error {
  override readonly name = "NoriKVError";

  constructor(
    readonly code: ErrorCode,
    /** The message without the code and the advice. */
    readonly reason: string,
    readonly applied: Applied,
    /** What to do next. */
    readonly next: string,
  ) {
    super(`${code}: ${reason} (applied: ${applied}); ${next}`);
    Object.defineProperty(this, BRAND, { value: true });
  }

  /** A program may load both the ES module and the CommonJS copy of this class. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return typeof value === "object" && value !== null && BRAND in value;
  }
}

export const TOKEN_LIKE = /norikv_[0-9a-f]{8}_[\w-]{16,}/gi;

/** A mistake that the client found before it sent anything. It quotes no misplaced token. */
export function invalid(reason: string, next = "correct the arguments"): NoriKVError {
  return new NoriKVError("invalid", reason.replace(TOKEN_LIKE, "<a token>"), "no", next);
}

/** `error` for a write of which another attempt may have been applied. */
export function uncertain(error: NoriKVError, note = ""): NoriKVError {
  const next = "read the keys to see whether the write was applied";
  return new NoriKVError(error.code, error.reason + note, "unknown", next);
}

/** `error` for a read. */
export function notApplied(error: NoriKVError): NoriKVError {
  return error.applied === "no"
    ? error
    : new NoriKVError(error.code, error.reason, "no", error.next);
}

export function hasCode(error: unknown, ...codes: ErrorCode[]): boolean {
  return error instanceof NoriKVError && codes.includes(error.code);
}

/** Whether the same request may succeed later, or at another node. */
export function isTransient(error: unknown): boolean {
  return hasCode(error, "overloaded", "no_leader", "not_leader", "timed_out", "unreachable");
}

/** The result of `call`, or `undefined` if it fails with `code`. */
export async function unless<T>(code: ErrorCode, call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (hasCode(error, code)) return undefined;
    throw error;
  }
}
