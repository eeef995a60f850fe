/** Counts what the engine of the built package answers. */

import { join } from "node:path";
import type { TestContext } from "node:test";

import type * as wasm from "../../js/wasm/norikv_js.js";
import { ROOT } from "./common.ts";

export const { Engine } = (await import(join(ROOT, "dist/wasm/norikv_js.js"))) as typeof wasm;

/** The replies during `work`, their bytes, and whether their store has an open snapshot. */
export async function trafficOf(context: TestContext, work: () => Promise<unknown>) {
  const { mock } = context.mock.method(Engine.prototype, "read");
  await work().finally(() => mock.restore());
  return {
    replies: mock.calls.length,
    bytes: mock.calls.reduce((sum, call) => sum + (call.result?.length ?? 0), 0),
    hasSnapshot: (mock.calls.at(-1)?.this as wasm.Engine).oldestSnapshot() !== undefined,
  };
}
