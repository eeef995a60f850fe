/**
 * One keep-alive connection, with one request at a time. undici speaks HTTP on a socket that this
 * file opens, so no proxy setting applies, and an abort can end a handshake.
 */

import { type Socket, connect as connectTcp, isIP } from "node:net";
import { type ConnectionOptions, connect as connectTls } from "node:tls";

import type { buildConnector } from "undici";
// Importing "undici" itself would install its dispatcher for the application's `fetch`.
// The build includes this module in the package, so the lock file fixes its path.
import HttpClient from "undici/lib/dispatcher/client.js";

import type { HttpRequest, Receiver, Stage, Transfer } from "../transport.ts";
import { HEADER_SIZE_MAX, IDLE_TIMEOUT_MS, reportFailure } from "./sockets.ts";

export class Connection {
  readonly #http: HttpClient;
  #socket: Socket | undefined;
  #stage: Stage = "connect";
  #idleSince = 0;

  constructor(
    origin: string,
    private readonly tls: ConnectionOptions,
    /** The connection adds itself here after each complete response. */
    private readonly idle: Connection[],
  ) {
    this.#http = new HttpClient(origin, {
      connect: (address, callback) => this.#connect(address, callback),
      keepAliveTimeout: IDLE_TIMEOUT_MS,
      keepAliveMaxTimeout: IDLE_TIMEOUT_MS,
      headersTimeout: 0,
      bodyTimeout: 0,
      maxHeaderSize: HEADER_SIZE_MAX,
    });
  }

  send({ method, path, headers, body }: HttpRequest, receiver: Receiver): Transfer {
    this.#stage = "connect";
    const transfer: Transfer = {
      resume: () => undefined,
      abort: (wasSilent) => {
        this.#destroy();
        if (wasSilent) this.#discardOlder();
      },
      isUnsent: () => this.#stage !== "sent",
    };
    /* eslint-disable @typescript-eslint/no-deprecated --
       undici's newer callbacks decode every header of every response. These leave them as bytes. */
    this.#http.dispatch(
      { method, path, headers, body, idempotent: false },
      {
        onConnect: () => {
          this.#stage = "sent";
        },
        onHeaders: (status, fields, resume) => {
          transfer.resume = resume;
          if (status >= 200) receiver.onHead(status, { get: (name) => findHeader(fields, name) });
          return true;
        },
        onData: (chunk) => receiver.onData(chunk),
        onComplete: () => {
          this.#idleSince = performance.now();
          this.idle.push(this);
          receiver.onEnd();
        },
        onError: (error) => {
          reportFailure(receiver, error, this.#stage);
          // undici is still updating its queue.
          queueMicrotask(() => this.#destroy());
        },
      },
    );
    /* eslint-enable @typescript-eslint/no-deprecated */
    return transfer;
  }

  #connect(address: buildConnector.Options, callback: buildConnector.Callback): void {
    const host = address.hostname;
    const isTls = address.protocol === "https:";
    const port = Number(address.port || (isTls ? 443 : 80));
    const socket = isTls
      ? connectTls({ ...this.tls, host, port, ...(!isIP(host) && { servername: host }) })
      : connectTcp({ host, port });
    this.#socket = socket.setNoDelay(true);
    let isEstablished = false;
    if (isTls) socket.once("connect", () => (this.#stage = "tls"));
    socket.once(isTls ? "secureConnect" : "connect", () => {
      isEstablished = true;
      callback(null, socket);
    });
    socket.on("error", (error: Error) => {
      if (!isEstablished) callback(error, null);
    });
  }

  /** A firewall that has dropped this connection has also dropped those that were idle for longer. */
  #discardOlder(): void {
    const count = this.idle.filter((other) => other.#idleSince <= this.#idleSince).length;
    for (const older of this.idle.splice(0, count)) older.#destroy();
  }

  #destroy(): void {
    this.#http.destroy(() => undefined);
    // undici does not know the socket until the handshake ends.
    this.#socket?.destroy();
  }
}

/** `fields` alternates names and values. */
function findHeader(fields: Buffer[], name: string): string | null {
  for (let index = 0; index < fields.length; index += 2) {
    const field = fields[index];
    if (field?.length === name.length && field.toString("latin1").toLowerCase() === name) {
      return fields[index + 1]?.toString("latin1") ?? null;
    }
  }
  return null;
}
