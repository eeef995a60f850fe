/**
 * The transport for Node, Deno and Bun: a stack of idle connections per node.
 *
 * **Invariant: a request never waits for another request's connection**, so watches and lock
 * waiters cannot starve calls. The callers bound their own concurrency.
 */

import { type ConnectionOptions, checkServerIdentity, createSecureContext } from "node:tls";

import type { Send } from "../transport.ts";
import { overAgents } from "./agent.ts";
import { Connection } from "./connection.ts";

/** Every node's certificate has this name, so a node is accepted at any address. */
const CLUSTER_NAME = "cluster.norikv";

const pools = new Map<string | undefined, Send>();

/** Clients have no `close`, so those with the same CA share a pool. A discarded one holds nothing. */
export function sharedPool(ca: string | undefined): Send {
  const pool = pools.get(ca) ?? createPool(ca === undefined ? {} : trusting(ca));
  pools.set(ca, pool);
  return pool;
}

function createPool(tls: ConnectionOptions): Send {
  const send = canRunWebAssembly() ? overUndici(tls) : overAgents(tls);
  return (origin, request, receiver) => {
    // Without this header a proxy may compress the body, and neither transport decodes one.
    request.headers["accept-encoding"] = "identity";
    return send(origin, request, receiver);
  };
}

/** `--jitless` removes WebAssembly. Under `ulimit -v`, its memory cannot reserve its address space. */
function canRunWebAssembly(): boolean {
  try {
    new WebAssembly.Memory({ initial: 1 });
    return true;
  } catch {
    return false;
  }
}

function overUndici(tls: ConnectionOptions): Send {
  const idleByOrigin = new Map<string, Connection[]>();
  return (origin, request, receiver) => {
    let idle = idleByOrigin.get(origin);
    if (!idle) idleByOrigin.set(origin, (idle = []));
    // Reusing the newest connection lets those of a past burst time out.
    const connection = idle.pop() ?? new Connection(origin, tls, idle);
    return connection.send(request, receiver);
  };
}

function trusting(ca: string): ConnectionOptions {
  return {
    secureContext: createSecureContext({ ca }),
    checkServerIdentity: (host, certificate) =>
      checkServerIdentity(CLUSTER_NAME, certificate) && checkServerIdentity(host, certificate),
  };
}
