/** The TypeScript client, for the node that served the page. */

import { BaseClient } from "../../../../host-native/clients/typescript/src/client.ts";
import { Cluster } from "../../../../host-native/clients/typescript/src/cluster.ts";
import { NoriKVError } from "../../../../host-native/clients/typescript/src/error.ts";
import type { Fetch } from "../../../../host-native/clients/typescript/src/exchange.ts";
import { capital, reason } from "../../kit/format";

export type {
  Bytes,
  Entry,
  ScanEntry,
  Version,
  Watch,
} from "../../../../host-native/clients/typescript/src/api.ts";
export { concat } from "../../../../host-native/clients/typescript/src/wire.ts";

/** The client's own entry takes only an origin. Behind a proxy's prefix, the token would reach another site there. */
export class Client extends BaseClient {
  constructor(token: string) {
    const { origin } = location;
    const besidePage: Fetch = (url, init) => fetch(`.${url.slice(origin.length)}`, init);
    const options = { token: token || undefined, timeoutMs: 15_000, attemptTimeoutMs: 5000 };
    // The token has travelled this way already, when the page asked for its scope.
    const transport = { fetch: besidePage, scheme: "https" } as const;
    super(new Cluster(origin, { ...options, allowPlaintextToken: true }, transport));
  }
}

export const isConflict = (error: unknown) =>
  error instanceof NoriKVError && error.code === "precondition_failed";

/** Why a read failed. */
export const whyNot = (error: unknown) =>
  `${capital(error instanceof NoriKVError ? error.reason : reason(error))}.`;

/** Why a write failed, and whether it was applied. */
export function whyNotWritten(error: unknown) {
  const isUnknown = error instanceof NoriKVError && error.applied !== "no";
  return `${whyNot(error)} ${isUnknown ? "The write may have been applied." : "Nothing was written."}`;
}
