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
        `The sender’s timer ran out. It asks before it starts term ${item.campaign}, so that a node with a bad link disturbs nobody.`,
      );
    case "pre_vote_reply":
      return item.granted
        ? answer(
            "diamond",
            "I would",
            "The sender hears no leader either, and the asker’s log is not behind its own.",
          )
        : refusal("diamond", "I would not", "The asker’s log or term is behind the sender’s.");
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
            "The sender has voted for no other node in this term, and the candidate’s log is not behind its own. It wrote the vote to disk before it answered.",
          )
        : refusal(
            "diamond",
            "no",
            "The sender has voted for another node, knows a leader, or has a newer log or term.",
          );
    case "take_over":
      return request(
        "diamond",
        "take over",
        "The leader hands over. The receiver campaigns without waiting for its timer.",
      );
    case "heartbeat":
      return request(
        "dot",
        "I still lead",
        `A heartbeat restarts the receiver’s timer, and says that entries up to ${item.commit} are committed.`,
      );
    case "entries":
      return request(
        "square",
        "store this",
        `The leader sends ${count(item.count, "entry", "entries")}, from number ${item.first} on.`,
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
        "does not fit",
        `The sender lacks the leader’s entry ${item.index}. The leader will try further back.`,
      );
    case "outdated":
      return refusal("dot", "your term is over", "The sender knows a newer term.");
    case "sleep":
      return request("dot", "let us sleep", "The group is idle, so it stops its heartbeats.");
    case "sleep_reply":
      return answer("dot", "good night", "The sender stops its timer.");
    case "read_index":
      return request("dot", "what is committed?", "A follower asks before it answers a read.");
    case "read_index_reply":
      return answer(
        "dot",
        `up to ${item.index}`,
        "The follower answers its read once it has applied this entry.",
      );
    case "repair":
      return request(
        "square",
        "I lost entries",
        "The sender’s disk is damaged, so it asks for copies.",
      );
    case "repair_reply":
      return answer("square", "here they are", "These entries repair the receiver’s log.");
    case "call":
      return request(
        "triangle",
        "for the leader",
        "A request to this group: a client’s call that the sender passes on, or the sender’s own, such as a step of a transaction.",
      );
    case "answer":
      return answer(
        "triangle",
        "answer",
        "The answer to the receiver’s request, to this group or another.",
      );
    case "snapshot":
      return request(
        "bars",
        item.name,
        "A step of copying the data of this group or another, instead of its log. The paper has InstallSnapshot for this.",
      );
    case "notice":
      return request("spark", item.name, "A notice between nodes, outside any group’s log.");
    case "ping":
      return request(
        "spark",
        "are you there?",
        "A probe: the sender’s own, or one that another node asked for.",
      );
    case "ack":
      return answer("spark", "here", "The answer to a probe, direct or passed on.");
    case "ping_req":
      return request(
        "spark",
        `probe ${item.target} for me`,
        `An indirect probe: node ${item.target} has not answered the sender, but only their link may be at fault.`,
      );
    case "nack":
      return refusal("spark", "no answer", "The indirect probe got no answer either.");
    case "gossip":
      return request("spark", "news", "This packet carries only rumours.");
    case "exchange":
      return request("spark", "member table", "Two nodes compare all that they believe.");
    case "rumour":
      return request(
        "spark",
        `${item.member} is ${item.state}`,
        `It holds for incarnation ${item.incarnation}.`,
      );
    case "unknown":
      return refusal("spark", "unreadable", "These bytes do not decode.");
  }
}

/** The item by which a message is drawn: the rarest that it carries. */
export function chief(items: readonly MessageItem[]): MessageItem {
  const order = ["diamond", "bars", "square", "triangle", "dot", "spark"];
  const rank = (item: MessageItem) =>
    item.kind === "gossip" ? order.length : order.indexOf(wording(item).glyph);
  return items.reduce((best, item) => (rank(item) < rank(best) ? item : best));
}
