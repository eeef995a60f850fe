/** A `fetch` that trusts the cluster's authority. Each runtime has its own way. */

import { Agent, request } from "node:https";
import { checkServerIdentity } from "node:tls";

import { type Fetch, NOT_CONNECTED } from "../exchange.ts";

/** Every node's certificate has this name, so a node is accepted at any address. */
const CLUSTER_NAME = "cluster.norikv";

interface Runtimes {
  Deno?: { createHttpClient(options: { caCerts: string[] }): unknown };
  Bun?: unknown;
}

export function trusting(ca: string): Fetch {
  const { Deno, Bun } = globalThis as Runtimes;
  if (!Deno && !Bun) {
    const secure = nodeFetch(ca);
    return (url, init) => (url.startsWith("https:") ? secure : fetch)(url, init);
  }
  const extra = Deno ? { client: Deno.createHttpClient({ caCerts: [ca] }) } : { tls: { ca } };
  return (url, init) => fetch(url, { ...init, ...extra });
}

/** Node's own `fetch` takes no authority. */
function nodeFetch(ca: string): Fetch {
  const agent = new Agent({
    ca,
    keepAlive: true,
    // Closes an idle connection before the node does, after 120 s.
    timeout: 60_000,
    checkServerIdentity: (host, certificate) =>
      checkServerIdentity(CLUSTER_NAME, certificate) && checkServerIdentity(host, certificate),
  });
  return (url, { method, headers, body, signal }) =>
    new Promise((resolve, reject) => {
      // The cursor of 1,024 groups exceeds the default limit for headers.
      const options = { agent, method, headers, signal, maxHeaderSize: 64 << 10 };
      const sent = request(url, options, (response) => {
        const chunks: AsyncIterator<Uint8Array, undefined> = response[Symbol.asyncIterator]();
        resolve({
          status: response.statusCode ?? 0,
          headers: { get: (name) => response.headers[name]?.toString() ?? null },
          body: { getReader: () => ({ read: () => chunks.next() }) },
        });
      });
      let isConnected = false;
      sent.on("socket", (socket) => {
        if (sent.reusedSocket) isConnected = true;
        else socket.once("secureConnect", () => (isConnected = true));
      });
      sent.on("error", (error: NodeJS.ErrnoException) => {
        const cause = { code: NOT_CONNECTED, message: error.message || error.code };
        reject(new Error(error.message, isConnected ? {} : { cause }));
      });
      sent.end(body);
    });
}
