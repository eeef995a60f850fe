/** The entry for browsers. It needs only `fetch`, and imports nothing of Node. */

import { BaseClient } from "./client.ts";
import { type ClientOptions, Cluster, type Endpoints } from "./cluster.ts";
import { invalid } from "./error.ts";

export * from "./api.ts";
export type { ClientOptions };

export class Client extends BaseClient {
  /** Without `endpoints`, the client talks to the page's own origin. */
  constructor(endpoints: Endpoints = ownOrigin(), options: ClientOptions = {}) {
    super(
      new Cluster(endpoints, options, { fetch: (url, init) => fetch(url, init), scheme: "http" }),
    );
  }
}

function ownOrigin(): string {
  if (typeof location === "undefined")
    throw invalid(
      "there is no page origin to use as the default endpoint",
      "specify the endpoints",
    );
  return location.origin;
}
