/** One HTTP request to one node. A slow line is no failure while bytes arrive. */

import { onAbort } from "./abort.ts";
import type { Bytes } from "./arguments.ts";
import { NoriKVError, uncertain } from "./error.ts";
import type { HttpRequest, Receiver, ResponseHeaders, Send, Stage, Transfer } from "./transport.ts";
import { type ErrorBody, concat, errorOf, parseJson } from "./wire.ts";

export type { Fetch } from "./fetch.ts";

/** A stream pauses once this much of it is unread. */
const UNREAD_BYTES_MAX = 64 << 10;

/** A proxy responds so while its node is down, slow or busy. */
const TRANSIENT_STATUSES = [408, 429, 502, 503, 504];

/** By default, nginx rejects a request line of more than 8 KiB. */
const isLong = ({ path }: HttpRequest) => path.length > 8_000 && /^\/(kv|watch)\?/.test(path);

/** The same request with its query in the body. */
function asForm(request: HttpRequest): HttpRequest {
  const [path = "", query] = request.path.split("?");
  const headers = {
    ...request.headers,
    "x-http-method-override": request.method,
    "content-type": "application/x-www-form-urlencoded",
  };
  return { method: "POST", path, headers, body: new TextEncoder().encode(query) };
}

export class Exchange implements Receiver {
  /** Whether the node has exceeded a time limit. */
  wasSilent = false;
  failedAt: Stage | undefined;
  #state: "open" | "complete" | NoriKVError = "open";
  #transfer: Transfer | undefined;
  #head: { status: number; headers: ResponseHeaders } | undefined;
  #unread: Uint8Array[] = [];
  #unreadBytes = 0;
  #isStream = false;
  #isPaused = false;
  #wake: (() => void) | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #unsubscribe: (() => void) | undefined;

  constructor(
    readonly origin: string,
    /** How long the node may take for the next part of its response. */
    private readonly silenceMs: () => number,
    /** Closes the exchange. The caller checks that it has not aborted before. */
    private readonly signal?: AbortSignal,
  ) {}

  /** Returns a response with `status`, and throws the error of any other. */
  async request(send: Send, request: HttpRequest, status = 200): Promise<[Bytes, ResponseHeaders]> {
    this.#start(send, request);
    while (this.#state !== "complete" || !this.#head) await this.#progress();
    if (this.#head.status !== status) throw this.#rejection(this.#head.status);
    this.#checkEncoding(this.#head.headers);
    return [this.#take(), this.#head.headers];
  }

  /** Like `request`, but leaves the body of a successful response to `read`. */
  async stream(send: Send, request: HttpRequest): Promise<void> {
    this.#isStream = true;
    this.#start(send, request);
    while (!this.#head) await this.#progress();
    if (this.#head.status === 200) {
      this.#checkEncoding(this.#head.headers);
      return;
    }
    while (this.#state !== "complete") await this.#progress();
    throw this.#rejection(this.#head.status);
  }

  /** The next part of a stream, or `undefined` at its end. */
  async read(): Promise<Bytes | undefined> {
    while (this.#unreadBytes === 0 && this.#state !== "complete") await this.#progress();
    return this.#unreadBytes > 0 ? this.#take() : undefined;
  }

  /** Runs `parse`, and blames the server for its failure. */
  decode<T>(parse: () => T): T {
    try {
      return parse();
    } catch {
      throw this.#foreign("the body is malformed");
    }
  }

  /** Wakes the reader. If it has to wait again, its time limit starts again. */
  noteProgress(): void {
    if (!this.#wake) return;
    clearTimeout(this.#timer);
    this.#wake();
    this.#wake = undefined;
  }

  close(reason = "the request was aborted"): void {
    if (this.#state !== "open") return;
    this.onFailure(reason, this.#transfer?.isUnsent?.() ? "connect" : "sent");
    this.#transfer?.abort(this.wasSilent);
  }

  lost(why: string, wasSent = true): NoriKVError {
    const next = "check that the nodes are running and that their certificate is trusted";
    const reason = `${this.origin}: ${why}`;
    return new NoriKVError("unreachable", reason, wasSent ? "unknown" : "no", next);
  }

  onHead(status: number, headers: ResponseHeaders): void {
    this.#head = { status, headers };
    this.noteProgress();
  }

  onData(chunk: Uint8Array): boolean {
    this.#unread.push(chunk);
    this.#unreadBytes += chunk.length;
    this.#isPaused = this.#isStream && this.#unreadBytes >= UNREAD_BYTES_MAX;
    this.noteProgress();
    return !this.#isPaused;
  }

  onEnd(): void {
    this.#finish("complete");
  }

  onFailure(message: string, stage: Stage): void {
    this.failedAt ??= stage;
    this.#finish(this.lost(message, stage === "sent"));
  }

  #start(send: Send, request: HttpRequest): void {
    if (this.signal) this.#unsubscribe = onAbort(this.signal, () => this.close());
    this.#transfer = send(this.origin, isLong(request) ? asForm(request) : request, this);
  }

  #finish(state: "complete" | NoriKVError): void {
    if (this.#state !== "open") return;
    this.#state = state;
    this.#unsubscribe?.();
    this.noteProgress();
  }

  /** Waits until something happens. The time limit runs only here, so a slow reader is not silence. */
  #progress(): Promise<void> {
    if (typeof this.#state === "object") throw this.#state;
    return new Promise((resolve) => {
      const ms = Math.max(Math.ceil(this.silenceMs()), 1);
      this.#wake = resolve;
      this.#timer = setTimeout(() => {
        this.wasSilent = true;
        this.close(`no response within ${ms} ms`);
      }, ms);
      if (this.#isPaused) {
        this.#isPaused = false;
        this.#transfer?.resume();
      }
    });
  }

  #take(): Bytes {
    const data = concat(this.#unread);
    this.#unread = [];
    this.#unreadBytes = 0;
    return data;
  }

  #checkEncoding(headers: ResponseHeaders): void {
    if ((headers.get("content-encoding") ?? "identity") === "identity") return;
    this.close();
    throw this.#foreign("the body is compressed; turn off compression in the proxy");
  }

  #rejection(status: number): NoriKVError {
    try {
      const error = errorOf(parseJson(this.#take()) as ErrorBody);
      // A proxy may have sent the request to another node first. Nodes send neither header.
      const isProxied = ["server", "via"].some((name) => this.#head?.headers.get(name));
      return isProxied && (status === 429 || status >= 500) ? uncertain(error) : error;
    } catch {
      const why = `status ${status}`;
      return TRANSIENT_STATUSES.includes(status) ? this.lost(why) : this.#foreign(why);
    }
  }

  #foreign(why: string): NoriKVError {
    const reason = `${this.origin} did not respond like a NoriKV node: ${why}`;
    return new NoriKVError("bad_response", reason, "unknown", "check the endpoint");
  }
}
