/** What the two transports for Node share. */

import type { Receiver, Stage } from "../transport.ts";

/** A node closes an idle connection after 120 s. The client must be first. */
export const IDLE_TIMEOUT_MS = 60_000;

/** The cursor of 1,024 groups exceeds the default limit for headers. */
export const HEADER_SIZE_MAX = 64 << 10;

export function reportFailure(receiver: Receiver, error: NodeJS.ErrnoException, stage: Stage) {
  const { message, code = "the request failed" } = error;
  // A reset during the handshake comes from a node that stops, not from its certificate.
  const isReset = stage === "tls" && (code === "ECONNRESET" || code === "EPIPE");
  receiver.onFailure(message || code, isReset ? "connect" : stage);
}
