/** One HTTP request to one node. A slow line is no failure while bytes arrive. */

import type { Bytes } from "./arguments.ts";
import { NoriKVError } from "./error.ts";
import { type ErrorBody, concat, errorOf, parseJson } from "./wire.ts";

/** The part of `fetch` that the client uses. */
export type Fetch = (url: string, init: FetchInit) => Promise<FetchResponse>;

export interface FetchInit {
  method: string;
  headers: Record<string, string>;
  body: Bytes | null;
  signal: AbortSignal;
  redirect: "manual";
  cache: "no-store";
}

export interface FetchResponse {
  status: number;
  headers: { get(name: string): string | null };
  body: { getReader(): { read(): Promise<{ value?: Uint8Array | undefined }> } } | null;
}

export const globalFetch: Fetch = (url, init) => fetch(url, init);

/** The `code` of a cause which says that no connection was made. */
export const NOT_CONNECTED = "NOT_CONNECTED";

export class Exchange {
  readonly #abort = new AbortController();
  #reader: { read(): Promise<{ value?: Uint8Array | undefined }> } | undefined;
  /** Whether the node has exceeded a time limit. */
  wasSilent = false;

  constructor(
    readonly origin: string,
    /** How long the node may take for the next part of its answer. */
    private readonly silenceMs: () => number,
  ) {}

  /** Returns the head of a successful response, and throws the error of any other. */
  async send(fetch: Fetch, path: string, request: Pick<FetchInit, "method" | "headers" | "body">) {
    const { signal } = this.#abort;
    // A redirect could take the token and the value to any host.
    const init = { ...request, signal, redirect: "manual", cache: "no-store" } as const;
    const { status, headers, body } = await this.#inTime(() => fetch(this.origin + path, init));
    this.#reader = body?.getReader();
    if (status === 200) return headers;
    const refusal = await this.readAll();
    let error;
    try {
      error = errorOf(parseJson(refusal) as ErrorBody);
    } catch {
      // A proxy answers in its own way while the node behind it is down.
      const isProxy = status >= 502 && status <= 504;
      error = isProxy ? this.lost(`status ${status}`) : this.#foreign(`status ${status}`);
    }
    throw error;
  }

  /** The next part of the body, or `undefined` at its end. */
  async read(): Promise<Uint8Array | undefined> {
    return (await this.#inTime(async () => this.#reader?.read()))?.value;
  }

  async readAll(): Promise<Bytes> {
    const chunks = [];
    for (let chunk; (chunk = await this.read());) chunks.push(chunk);
    return concat(chunks);
  }

  /** Runs `parse`, and blames the server for its failure. */
  decode<T>(parse: () => T): T {
    try {
      return parse();
    } catch {
      throw this.#foreign("the body is malformed");
    }
  }

  close(): void {
    this.#abort.abort();
  }

  lost(why: string, wasSent = true): NoriKVError {
    const next = "check that the nodes run, and that their certificate is trusted";
    const reason = `${this.origin}: ${why}`;
    return new NoriKVError("unreachable", reason, wasSent ? "unknown" : "no", next);
  }

  #foreign(why: string): NoriKVError {
    const reason = `${this.origin} did not answer like a NoriKV node: ${why}`;
    return new NoriKVError("bad_response", reason, "unknown", "check the endpoint");
  }

  async #inTime<T>(step: () => Promise<T>): Promise<T> {
    const ms = Math.max(Math.ceil(this.silenceMs()), 1);
    const timer = setTimeout(() => {
      this.wasSilent = true;
      this.close();
    }, ms);
    try {
      return await step();
    } catch (error) {
      const { cause = error } = error as Error;
      const { message, code } = cause as { message?: string; code?: string };
      const why = [message, code].find(Boolean) ?? "the request failed";
      // Browsers and Bun may repeat a request by themselves, so their errors prove nothing.
      const isUnsent = cause !== error && UNSENT.test(`${code ?? ""} ${why}`);
      throw this.lost(this.wasSilent ? `no answer within ${ms} ms` : why, !isUnsent);
    } finally {
      clearTimeout(timer);
    }
  }
}

/** How Node, the entry for Node, and Deno report that they made no connection. */
const UNSENT = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|NOT_CONNECTED) |error \(Connect\)/;
