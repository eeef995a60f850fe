/**
 * The transport for a process without WebAssembly, which undici's parser needs. It uses Node's own
 * HTTP client, which takes more CPU time.
 */

import type { IncomingMessage } from "node:http";
// Importing "node:http" into an ES module loads Node's own undici, which crashes such a process.
import { Agent, type RequestOptions, request as startRequest } from "node:https";
import { type NetConnectOpts, connect as connectTcp } from "node:net";
import type { ConnectionOptions } from "node:tls";

import type { HttpRequest, Receiver, Send, Stage, Transfer } from "../transport.ts";
import { HEADER_SIZE_MAX, IDLE_TIMEOUT_MS, reportFailure } from "./sockets.ts";

/** Makes "node:https" speak plain HTTP. */
class PlainAgent extends Agent {
  override createConnection(options: RequestOptions) {
    return connectTcp(options as NetConnectOpts);
  }
}

export function overAgents(tls: ConnectionOptions): Send {
  const nodes = new Map<string, NodeAgent>();
  return (origin, request, receiver) => {
    let node = nodes.get(origin);
    if (!node) nodes.set(origin, (node = new NodeAgent(new URL(origin), tls)));
    return node.send(request, receiver);
  };
}

/** The connections to one node. Their number has no limit. */
class NodeAgent {
  readonly #agent: Agent;
  readonly #isTls: boolean;

  constructor(
    private readonly url: URL,
    tls: ConnectionOptions,
  ) {
    this.#isTls = url.protocol === "https:";
    // The agent applies the timeout only to idle connections.
    const options = { keepAlive: true, noDelay: true, timeout: IDLE_TIMEOUT_MS };
    this.#agent = this.#isTls ? new Agent({ ...tls, ...options }) : new PlainAgent(options);
  }

  send({ method, path, headers, body }: HttpRequest, receiver: Receiver): Transfer {
    let stage: Stage = "connect";
    let response: IncomingMessage | undefined;
    let isAborted = false;
    const fail = (error: Error) => reportFailure(receiver, error, stage);
    const request = startRequest({
      agent: this.#agent,
      host: this.url.hostname.replace(/^\[|\]$/g, ""),
      port: this.url.port || (this.#isTls ? 443 : 80),
      method,
      path,
      headers: { ...headers, host: this.url.host },
      maxHeaderSize: HEADER_SIZE_MAX,
    });
    request.on("error", fail);
    // This event comes before the first byte is written.
    request.once("socket", (socket) => {
      if (isAborted) request.destroy();
      else if (request.reusedSocket) stage = "sent";
      else {
        socket.once("connect", () => (stage = this.#isTls ? "tls" : "sent"));
        socket.once("secureConnect", () => (stage = "sent"));
      }
    });
    request.once("response", (incoming) => {
      response = incoming;
      receiver.onHead(incoming.statusCode ?? 0, {
        get: (name) => incoming.headers[name]?.toString() ?? null,
      });
      incoming.on("data", (chunk: Buffer) => {
        if (!receiver.onData(chunk)) incoming.pause();
      });
      incoming.on("end", () => receiver.onEnd());
      incoming.on("error", fail);
    });
    request.end(body);
    return {
      resume: () => response?.resume(),
      abort: (wasSilent) => {
        isAborted = true;
        // Destroying a request that has no socket yet would leave one connecting in the pool.
        if (request.socket) request.destroy();
        if (wasSilent) this.#discardIdle();
      },
      isUnsent: () => stage !== "sent",
    };
  }

  /** A firewall that has dropped one connection has probably dropped the idle ones too. */
  #discardIdle(): void {
    for (const socket of Object.values(this.#agent.freeSockets).flat()) socket?.destroy();
  }
}
