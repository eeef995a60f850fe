/** Starts an engine beside the page's thread. */

import type { EngineName } from "../worker";

export const startWorker = (name: EngineName) =>
  new Worker(new URL("../worker.ts", import.meta.url), { type: "module", name });
