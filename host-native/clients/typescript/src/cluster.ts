/** The addresses of the nodes, which of them to ask next, and how. */

import { DELAY_MS_MAX, flag, list, only, whole } from "./arguments.ts";
import { type NoriKVError, TOKEN_LIKE, hasCode, invalid } from "./error.ts";
import { type Fetch, overFetch } from "./fetch.ts";
import { Queue } from "./queue.ts";
import type { Send } from "./transport.ts";
import { Uploads } from "./uploads.ts";

/** `HOST:PORT`, `http://HOST[:PORT]` or `https://HOST[:PORT]`. A string may have several, with commas. */
export type Endpoints = string | readonly string[];

export interface ClientOptions {
  /** A token from `norikv token create`. */
  token?: string | undefined;
  /** Sends the token without TLS even to another machine. */
  allowPlaintextToken?: boolean | undefined;
  /** The time limit of a call with its retries: 30,000 by default. */
  timeoutMs?: number | undefined;
  /** How long a node may be silent before the next is asked: 2,000 by default. */
  attemptTimeoutMs?: number | undefined;
}

/** What a runtime's entry adds to the options. */
export type Transport = ({ send: Send } | { fetch: Fetch }) & {
  /** The scheme of an endpoint that names none. */
  scheme: "http" | "https";
};

export const CLIENT_OPTIONS = ["token", "allowPlaintextToken", "timeoutMs", "attemptTimeoutMs"];

/** How long a node that gave no answer is passed over. */
const AVOID_MS = 10_000;

export class Cluster {
  readonly origins: readonly string[];
  readonly timeoutMs: number;
  readonly attemptTimeoutMs: number;
  /** Adds the token. Only this closure has it, so printing the client cannot show it. */
  readonly send: Send;
  readonly queue = new Queue();
  /** The calls that take a lock or wait for it. A burst of other calls must not use up their wait. */
  readonly lockQueue = new Queue();
  /** How many waiters for a lock have a watch. */
  lockWatches = 0;
  /** The waiters of each lock, by its key in Latin-1. */
  readonly lockWaiters = new Map<string, Queue>();
  /** How many waiters for a lock have a long poll in progress. */
  heldTurnRequests = 0;
  /** The attempts in progress of calls that were rejected as `overloaded`. */
  overloadRetries = 0;
  /** The time since a call last got a result. */
  sinceServedMs = () => Infinity;
  readonly #avoidedUntil = new Map<string, number>();
  readonly #uploads = new Map<string, Uploads>();
  #preferred: string;

  constructor(endpoints: Endpoints, options: ClientOptions, transport: Transport) {
    only("Client", options, CLIENT_OPTIONS);
    const named = typeof endpoints === "string" ? endpoints.split(",") : endpoints;
    this.origins = [
      ...new Set(list("endpoints", named).map((one) => originOf(one, transport.scheme))),
    ];
    if (!this.origins[0]) throw invalid("the list of endpoints is empty");
    this.#preferred = this.origins[0];
    this.timeoutMs = whole("timeoutMs", options.timeoutMs, 1, DELAY_MS_MAX) ?? 30_000;
    // A node that hangs must leave time for another one.
    this.attemptTimeoutMs =
      whole("attemptTimeoutMs", options.attemptTimeoutMs, 1, 60_000) ??
      Math.min(2_000, this.timeoutMs / Math.min(this.origins.length, 2));
    const authorization = authorize(this.origins, options);
    const send = "send" in transport ? transport.send : overFetch(transport.fetch);
    this.send = (origin, request, receiver) => {
      if (authorization) request.headers.authorization = authorization;
      return send(origin, request, receiver);
    };
  }

  uploadsTo(origin: string): Uploads {
    const uploads = this.#uploads.get(origin) ?? new Uploads(origin, this.send);
    this.#uploads.set(origin, uploads);
    return uploads;
  }

  /** The node to ask. The client stays with a node until it fails. */
  pick(): string {
    if (!this.#avoidedUntil.has(this.#preferred)) return this.#preferred;
    const now = performance.now();
    const candidates = [this.#preferred, ...this.after(this.#preferred)];
    const usable = candidates.find((origin) => (this.#avoidedUntil.get(origin) ?? 0) <= now);
    return (this.#preferred = usable ?? this.#preferred);
  }

  /** The other nodes, in the order in which they follow `origin`. */
  after(origin: string): string[] {
    const at = this.origins.indexOf(origin);
    return [...this.origins.slice(at + 1), ...this.origins.slice(0, at)];
  }

  prefer(origin: string): void {
    this.#preferred = origin;
    this.answered(origin);
  }

  answered(origin: string): void {
    this.#avoidedUntil.delete(origin);
  }

  /** Moves on from `origin`. A node that refused is alive, and may only wait for a leader. */
  failed(origin: string, error: NoriKVError): void {
    if (hasCode(error, "unreachable", "bad_response")) {
      this.#avoidedUntil.set(origin, performance.now() + AVOID_MS);
    }
    this.leave(origin);
  }

  /** Sends the next attempt of any call elsewhere. */
  leave(origin: string): void {
    if (this.#preferred === origin) this.#preferred = this.after(origin)[0] ?? origin;
  }

  /** If every node seems silent, the machines or the line may be slow. So each round waits longer. */
  silenceMs(silences: number, firstMs = this.attemptTimeoutMs): number {
    return firstMs * 2 ** Math.min(Math.floor(silences / this.origins.length), 4);
  }
}

function originOf(endpoint: unknown, scheme: string): string {
  const next = "use HOST:PORT or https://HOST:PORT, with an IPv6 address in brackets";
  // Such an endpoint may hold a password, so the error does not repeat it.
  if (typeof endpoint !== "string" || endpoint.includes("@") || endpoint.match(TOKEN_LIKE)) {
    throw invalid("an endpoint must be a string without a user name or a token", next);
  }
  const address = endpoint.trim();
  try {
    const url = new URL(
      /:\d+\/?$/.test(address) && !address.includes("://") ? `${scheme}://${address}` : address,
    );
    if (/^https?:$/.test(url.protocol) && url.href === `${url.origin}/`) return url.origin;
  } catch {
    // The error below says more than that of `URL`.
  }
  throw invalid(`the endpoint "${address}" is not a valid node address`, next);
}

function authorize(origins: readonly string[], options: ClientOptions): string | undefined {
  const allowsPlaintext = flag("allowPlaintextToken", options.allowPlaintextToken);
  const token: unknown = options.token;
  if (token === undefined) return undefined;
  // The error of `fetch` for a bad header would repeat the token.
  if (typeof token !== "string" || !/^[!-~]+$/.test(token.trim())) {
    throw invalid("the token is empty or malformed", "use one from `norikv token create`");
  }
  const isPrivate = /^https:|^http:\/\/(localhost|127(\.\d+){3}|\[::1\])(:\d+)?$/;
  const exposed = origins.find((origin) => !isPrivate.test(origin));
  if (exposed && !allowsPlaintext) {
    const next = "pass the cluster's `ca`, use https://, or set allowPlaintextToken";
    throw invalid(`the token would be sent to ${exposed} in plain text`, next);
  }
  return `Bearer ${token.trim()}`;
}
