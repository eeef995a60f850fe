/** What a page and its worker say to each other. Each command gets one outcome. */

import type { Wasm } from "../api/options.ts";
import { toText } from "../error.ts";
import type { Reply, Request } from "../transport.ts";

export type Command = { open: string; wasm: Wasm | undefined } | Request | "close";

/** A reply, or the text of an error. */
export type Outcome = Reply | string;

export const outcomeOf = (reply: Promise<Outcome>): Promise<Outcome> => reply.catch(toText);
