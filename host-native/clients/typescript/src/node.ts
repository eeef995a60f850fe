/** The entry for Node, Deno and Bun. It adds the environment, files and the cluster's authority. */

import { only } from "./arguments.ts";
import { BaseClient } from "./client.ts";
import {
  CLIENT_OPTIONS,
  type ClientOptions as CoreOptions,
  Cluster,
  type Endpoints,
} from "./cluster.ts";
import { discover } from "./node/discovery.ts";
import { sharedPool } from "./node/pool.ts";

export * from "./api.ts";

export interface ClientOptions extends CoreOptions {
  /** The cluster's authority: the path of a PEM file, or its text. With it, endpoints use TLS. */
  ca?: string | undefined;
}

export class Client extends BaseClient {
  /**
   * What the arguments leave out comes from `NORIKV_ENDPOINTS`, `NORIKV_TOKEN` and `NORIKV_CA`.
   * Without endpoints, it reads the folder of `norikv dev`: `NORIKV_DATA_DIR`, or `./norikv-data`.
   */
  constructor(endpoints?: Endpoints, options: ClientOptions = {}) {
    only("Client", options, [...CLIENT_OPTIONS, "ca"]);
    const { ca, ...rest } = options;
    const found = discover(endpoints, rest.token, ca);
    const scheme = found.authority ? "https" : "http";
    const transport = { send: sharedPool(found.authority), scheme } as const;
    super(new Cluster(found.endpoints, { ...rest, token: found.token }, transport));
  }
}
