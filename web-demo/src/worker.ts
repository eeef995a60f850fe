/** The script of every worker. One script for all views shares the module's bindings. */

import { expose } from "comlink";

import { engine as gossip } from "./gossip/worker";
import { api as cluster } from "./run/worker";
import { engine as storage } from "./storage/worker";

const ENGINES = { cluster, gossip, storage };

export type EngineName = keyof typeof ENGINES;

expose(ENGINES[self.name as EngineName]);
