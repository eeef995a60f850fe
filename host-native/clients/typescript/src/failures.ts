/** The failed attempts of one call, or of one outage of a watch. */

import type { Cluster } from "./cluster.ts";
import { type NoriKVError, hasCode } from "./error.ts";
import type { Exchange } from "./exchange.ts";

export class Failures {
  #best: { error: NoriKVError; rank: number } | undefined;
  #wasUnauthenticated = false;
  /** A 401 that no other node has confirmed or contradicted, and the nodes that still could. */
  #unconfirmed: { error: NoriKVError; others: string[] } | undefined;

  constructor(private readonly cluster: Cluster) {}

  /** The node for the next attempt. */
  pick(): string {
    return this.#unconfirmed?.others.shift() ?? this.cluster.pick();
  }

  /** Records that `origin` responded with anything but a 401. */
  accepted(origin: string): void {
    if (this.#unconfirmed) this.cluster.prefer(origin);
    this.#unconfirmed = undefined;
  }

  /**
   * Returns the error that ends the call, or `undefined` if it goes on. A node with a stale map
   * rejects new tokens, so a 401 is final only once another node agrees, or no other responds.
   */
  finalError(origin: string, error: NoriKVError, isRetryable: boolean): NoriKVError | undefined {
    if (error.code === "unauthenticated") {
      if (this.#wasUnauthenticated) return error;
      this.#wasUnauthenticated = true;
      this.#unconfirmed = { error, others: this.cluster.after(origin) };
    } else if (!hasCode(error, "unreachable", "bad_response")) {
      this.accepted(origin);
    }
    if (!this.#unconfirmed) return isRetryable ? undefined : error;
    return this.#unconfirmed.others.length === 0 ? this.#unconfirmed.error : undefined;
  }

  /**
   * Records `error`, and returns the most informative failure so far. Among equals that is the
   * latest, unless the deadline cut its attempt short.
   */
  mostInformative(exchange: Exchange, error: NoriKVError, wasCutShort = false): NoriKVError {
    const rank = rankOf(exchange, error);
    if (!this.#best || rank > this.#best.rank || (rank === this.#best.rank && !wasCutShort)) {
      this.#best = { error, rank };
    }
    return this.#best.error;
  }
}

const RANK = { noResponse: 0, tls: 1, response: 2, timeoutWithCause: 3 };

function rankOf(exchange: Exchange, error: NoriKVError): number {
  if (exchange.failedAt === "tls") return RANK.tls;
  if (hasCode(error, "unreachable", "bad_response")) return RANK.noResponse;
  // A node appends the cause after a colon, as in "no answer within 1s: a key is locked".
  const hasCause = error.code === "timed_out" && error.reason.includes(": ");
  return hasCause ? RANK.timeoutWithCause : RANK.response;
}
