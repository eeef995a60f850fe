/** Every event in words. A sentence claims only what its event carries, or a rule of the protocol. */

import { capital, named } from "../kit/format";
import { deed } from "./events";
import type { NodeRole, RunEvent } from "./types";

export type Sentence = readonly [title: string, why: string];

const BECOMES: Partial<Record<NodeRole, string>> = {
  leader: "has won",
  candidate: "campaigns for",
  pre_candidate: "begins a pre-vote in",
};

export function tell(event: RunEvent): Sentence {
  const { what } = event;
  const says = (words: string, why = ""): Sentence => [`Node ${event.node} ${words}.`, why];
  switch (what.kind) {
    case "acted":
    case "fault":
      return what.kind === "acted" && what.refusal !== null
        ? ["That had no effect.", what.refusal]
        : [`${deed(event)[0]}.`, deed(event)[1]];
    case "written":
      return [
        `Your write is safe on ${named("node", what.holders)}.`,
        `Its value is ${what.value}, and it is entry ${what.index} of the log. Every later leader will have it.`,
      ];
    case "read":
      return [
        `Your read returned ${what.value ?? "nothing"}.`,
        "It must see every write that was acknowledged before it began.",
      ];
    case "transferred":
      return [
        `Your transfer of ${what.amount} ${what.succeeded ? "succeeded" : "failed: insufficient funds"}.`,
        "Both accounts change, or neither.",
      ];
    case "failed":
      return what.maybe_applied
        ? [
            "The outcome of your write is unknown.",
            `${capital(what.reason)}. It may or may not take effect.`,
          ]
        : ["Your request failed and had no effect.", `${capital(what.reason)}.`];
    case "acknowledged":
      return ["A write is acknowledged.", ""];
    case "role":
      return says(
        `${BECOMES[what.role] ?? "is a follower in"} term ${what.term}`,
        "A majority voted for it, so its log has every committed entry.",
      );
    case "term":
      return says(`enters term ${what.term}`);
    case "vote":
      return says(`votes for node ${what.candidate}`);
    case "truncated":
      return says(
        `drops its entries from index ${what.from} onwards`,
        "They conflict with the leader’s log. They were never committed or acknowledged.",
      );
    case "snapshot":
      return says(
        `has installed a snapshot from node ${what.from}`,
        "The snapshot replaces its copy of the group’s data.",
      );
    case "begun":
      return says("starts an empty replica", "It may vote once it has caught up.");
    case "removed":
      return says("has removed its replica", "It is no longer a member of the group.");
    case "started":
      return says("starts");
    case "restored":
      return says(`loads its replica from disk, in term ${what.term}`);
    case "stopped":
      return says(what.power_cut ? "loses power" : "stops");
    case "disk":
      return says(what.words);
    case "clock_outvoted":
      return says("detects that its clock is skewed", "It uses the majority’s time instead.");
    case "links":
      return [`Cut links: ${what.cuts.map((cut) => cut.join("→")).join(", ") || "none"}.`, ""];
    case "suspects":
      return says(
        `suspects node ${what.member}`,
        `${what.heard_from === null ? "Its own probe got no response" : `It heard the rumour from node ${what.heard_from}`}. The suspect can still refute it.`,
      );
    case "condemns":
      return what.heard_from === null
        ? says(`declares node ${what.member} faulty`, "It received no refutation in time.")
        : says(
            `learns that node ${what.member} is faulty`,
            `It received the update from node ${what.heard_from}.`,
          );
    case "trusts":
      return says(
        `learns that node ${what.member} is alive`,
        `Node ${what.member} announced this with incarnation ${what.incarnation}, which overrides older updates.`,
      );
  }
}
