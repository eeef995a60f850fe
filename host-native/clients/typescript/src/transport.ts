/** The interface between the client and an HTTP library. */

import type { Bytes } from "./arguments.ts";

/** Starts one request. It must not retry, follow a redirect or apply a time limit. */
export type Send = (origin: string, request: HttpRequest, receiver: Receiver) => Transfer;

export interface HttpRequest {
  method: string;
  /** With the query string. */
  path: string;
  headers: Record<string, string>;
  body: Bytes | null;
}

export interface ResponseHeaders {
  /** `name` is in lower case. */
  get(name: string): string | null;
}

/** Receives the head, the chunks of the body, and its end. A failure can interrupt at any point. */
export interface Receiver {
  onHead(status: number, headers: ResponseHeaders): void;
  /** Returns false to pause the response until `resume`. */
  onData(chunk: Uint8Array): boolean;
  onEnd(): void;
  onFailure(message: string, stage: Stage): void;
}

/** Where a request failed. Only at `sent` may the node have received it. */
export type Stage = "connect" | "tls" | "sent";

/** Must not be used after `onEnd` or `onFailure`: its connection may serve another request. */
export interface Transfer {
  resume(): void;
  /** Closes the connection, even during its handshake. */
  abort(wasSilent: boolean): void;
  /** Whether the node has certainly not received the request. `fetch` cannot tell. */
  isUnsent?(): boolean;
}
