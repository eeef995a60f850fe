/** What a page and its worker say to each other. Each command gets one outcome. */

import { toText } from "../error.ts";
import type { Reply, Request } from "../transport.ts";

export type Command = { open: string } | Request | "close";

/** A reply, or the text of an error. */
export type Outcome = Reply | string;

export const outcomeOf = (reply: Promise<Outcome>): Promise<Outcome> => reply.catch(toText);
