/** The shape and the words of every kind of message. */

import { count } from "../kit/format";
import type { MessageItem } from "../run/types";

export interface Wording {
  readonly glyph: "dot" | "square" | "diamond" | "bars" | "triangle" | "spark";
  readonly mood: "request" | "answer" | "refusal";
  /** Stands at the message. */
  readonly tag: string;
  readonly why: string;
}

const say =
  (mood: Wording["mood"]) =>
  (glyph: Wording["glyph"], tag: string, why: string): Wording => ({ glyph, mood, tag, why });
const [request, answer, refusal] = [say("request"), say("answer"), say("refusal")];

export function wording(item: MessageItem): Wording {
  switch (item.kind) {
    case "pre_vote":
      return request(
        "diamond",
        "would you vote?",
        `The sender’s timer expired. It checks for support before starting term ${item.campaign}, so a node with a bad link cannot disrupt the group.`,
      );
    case "pre_vote_reply":
      return item.granted
        ? answer(
            "diamond",
            "I would",
            "The sender has not heard from a leader either, and the requester’s log is at least as up to date as its own.",
          )
        : refusal("diamond", "I would not", "The requester’s log or term is behind the sender’s.");
    case "vote":
      return request(
        "diamond",
        "vote for me?",
        `${item.handover ? "The leader asked the sender to take over" : "The sender has started a new term"}. Its log ends at entry ${item.last}.`,
      );
    case "vote_reply":
      return item.granted
        ? answer(
            "diamond",
            "yes",
            "The sender has not voted for another node in this term, and the candidate’s log is at least as up to date as its own. It saved the vote to disk before responding.",
          )
        : refusal(
            "diamond",
            "no",
            "The sender has voted for another node, already has a leader, or has a newer log or term.",
          );
    case "take_over":
      return request(
        "diamond",
        "take over",
        "The leader is transferring leadership. The receiver starts an election without waiting for its timer.",
      );
    case "heartbeat":
      return request(
        "dot",
        "heartbeat",
        `A heartbeat resets the receiver’s timer and reports that entries up to ${item.commit} are committed.`,
      );
    case "entries":
      return request(
        "square",
        "store this",
        `The leader sends ${count(item.count, "entry", "entries")}, starting at index ${item.first}.`,
      );
    case "accepted":
      return answer(
        "dot",
        "ok",
        `The sender has the leader’s log on disk up to entry ${item.durable}.`,
      );
    case "rejected":
      return refusal(
        "square",
        "log mismatch",
        `The sender lacks the leader’s entry ${item.index}. The leader will retry from an earlier entry.`,
      );
    case "outdated":
      return refusal("dot", "your term is over", "The sender has seen a newer term.");
    case "sleep":
      return request("dot", "quiesce", "The group is idle, so it stops sending heartbeats.");
    case "sleep_reply":
      return answer("dot", "quiesced", "The sender stops its timer.");
    case "read_index":
      return request(
        "dot",
        "what is committed?",
        "A follower requests the commit index before it serves a read.",
      );
    case "read_index_reply":
      return answer(
        "dot",
        `up to ${item.index}`,
        "The follower serves the read once it has applied this entry.",
      );
    case "repair":
      return request(
        "square",
        "I lost entries",
        "The sender has corrupt entries on disk, so it requests copies.",
      );
    case "repair_reply":
      return answer("square", "here they are", "These entries repair the receiver’s log.");
    case "call":
      return request(
        "triangle",
        "for the leader",
        "A request to this group: either a forwarded client request or an internal one, such as a transaction step.",
      );
    case "answer":
      return answer(
        "triangle",
        "response",
        "The response to a request that the receiver sent to this or another group.",
      );
    case "snapshot":
      return request(
        "bars",
        item.name,
        "Part of a snapshot transfer, which copies the data of this or another group instead of its log. The Raft paper calls this InstallSnapshot.",
      );
    case "notice":
      return request("spark", item.name, "A notification between nodes, outside any group’s log.");
    case "ping":
      return request(
        "spark",
        "are you there?",
        "A probe, sent either directly or on behalf of another node.",
      );
    case "ack":
      return answer("spark", "here", "The response to a probe, either direct or relayed.");
    case "ping_req":
      return request(
        "spark",
        `probe ${item.target} for me`,
        `An indirect probe: node ${item.target} has not responded to the sender, but the problem may just be the link between them.`,
      );
    case "nack":
      return refusal("spark", "no response", "The indirect probe got no response either.");
    case "gossip":
      return request("spark", "gossip", "This packet carries only membership updates.");
    case "exchange":
      return request("spark", "member table", "Two nodes compare their full membership tables.");
    case "rumour":
      return request(
        "spark",
        `${item.member} is ${item.state}`,
        `This applies to incarnation ${item.incarnation}.`,
      );
    case "unknown":
      return refusal("spark", "unreadable", "These bytes cannot be decoded.");
  }
}

/** The item by which a message is drawn: the rarest that it carries. */
export function chief(items: readonly MessageItem[]): MessageItem {
  const order = ["diamond", "bars", "square", "triangle", "dot", "spark"];
  const rank = (item: MessageItem) =>
    item.kind === "gossip" ? order.length : order.indexOf(wording(item).glyph);
  return items.reduce((best, item) => (rank(item) < rank(best) ? item : best));
}
