/** How a request's parameters are encoded. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { queryString } from "../src/wire.ts";

// A node reads a token with an escaped marker as a plain key.
test("a cursor is sent unchanged", () => {
  assert.equal(queryString({ cursor: "nkc1.a-_" }), "cursor=nkc1.a-_");
});
