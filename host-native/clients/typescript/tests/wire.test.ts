/** How a request's parameters are encoded. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { queryString } from "../src/wire.ts";

test("a cursor that looks like a token is sent as a plain key", () => {
  const cursor = new TextEncoder().encode("nkc1.a");
  assert.equal(queryString({ prefix: "nkc1.", cursor }), "prefix=nkc1.&cursor=%6Ekc1.a");
});
