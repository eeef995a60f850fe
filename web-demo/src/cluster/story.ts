/** The one sentence: what happens now, and why. The first rule that has something to say wins. */

import { capital, count, duration, named } from "../kit/format";
import { deed, isFault, isGossip, isHarm } from "../run/events";
import type { ClusterFrame, RunEvent } from "../run/types";
import { isCut, majority, situation } from "./situation";

export type Sentence = readonly [title: string, why: string];

/** For how long of virtual time an event is news. */
const NEWS_MS = 300;

export function story(
  frame: ClusterFrame,
  past: readonly RunEvent[],
  showsGossip: boolean,
): Sentence {
  const news = recent(frame, past);
  return (
    ending(frame) ??
    latest(news, ofVisitor) ??
    (showsGossip ? latest(news.filter(isGossip), ofGossip) : undefined) ??
    election(frame, past) ??
    latest(news, ofRepair) ??
    calm(frame)
  );
}

export const recent = (frame: ClusterFrame, past: readonly RunEvent[]) =>
  past.filter(({ at }) => at > frame.at - NEWS_MS);

export const latest = (
  events: readonly RunEvent[],
  tell: (event: RunEvent) => Sentence | undefined,
) => events.map(tell).findLast(Boolean);

export function ending({
  broken,
  finished,
  undecided,
  at,
  end,
}: ClusterFrame): Sentence | undefined {
  if (broken)
    return [
      `A promise was broken: ${broken.invariant.replaceAll("-", " ")}.`,
      `${capital(broken.text.split("\n")[0] ?? "")}.`,
    ];
  if (at !== end) return undefined;
  if (undecided)
    return [
      "The run is over, and the checker is undecided.",
      "It gave up on one key’s history. That is not a pass.",
    ];
  return [
    "The run is over, and no promise was broken.",
    finished ? "The cluster healed, and passed the final checks." : "A run lasts an hour at most.",
  ];
}

export function ofVisitor(event: RunEvent): Sentence | undefined {
  const { what } = event;
  if (what.kind === "acted")
    return what.refusal === null
      ? [`${deed(event)[0]}.`, deed(event)[1]]
      : ["That had no effect.", what.refusal];
  if (what.kind === "written")
    return [
      `Your write is safe on ${named("node", what.holders)}.`,
      `Its value is ${what.value}, and it is entry ${what.index} of the log. Every later leader will have it.`,
    ];
  if (what.kind === "read")
    return [
      `Your read returned ${what.value ?? "nothing"}.`,
      "It must see every write that was acknowledged before it began.",
    ];
  if (what.kind !== "failed") return undefined;
  return what.maybe_applied
    ? [
        "Your write got no promise.",
        "It may or may not take effect. Only an acknowledged write is safe.",
      ]
    : ["Your call failed, and had no effect.", "Its node went down, or reached no leader in time."];
}

function ofGossip({ node, what }: RunEvent): Sentence | undefined {
  if (what.kind === "suspects")
    return [
      `Node ${node} suspects node ${what.member}.`,
      "A probe went unanswered, directly and through others. The suspect can still refute it.",
    ];
  if (what.kind === "condemns")
    return [
      `Node ${node} declares node ${what.member} faulty.`,
      "The suspicion was not refuted in time.",
    ];
  if (what.kind === "trusts" && what.incarnation > 0)
    return [
      `Node ${node} learns that node ${what.member} is alive.`,
      `Node ${what.member} refuted the rumour with incarnation ${what.incarnation}, which outranks it.`,
    ];
  return undefined;
}

function election(frame: ClusterFrame, past: readonly RunEvent[]): Sentence | undefined {
  const { leader, candidates, connected, voters } = situation(frame);
  const harm = past.findLast(
    (event) => isFault(event) && isHarm(event) && event.what.kind === "acted",
  );
  const cause =
    harm && frame.at - harm.at < 3_000
      ? `${deed(harm)[0]}, ${duration(frame.at - harm.at)} ago. `
      : "";
  const [first] = candidates;
  const heir =
    frame.messages.find(({ items }) => items.some(({ kind }) => kind === "take_over"))?.to ??
    (first && isHandover(first.id, past) ? first.id : undefined);
  if (heir !== undefined)
    return [
      `Node ${heir} takes over from the leader.`,
      "Nothing has failed. The leader hands over to the node that should lead this group.",
    ];
  if (
    past.every(({ what }) => what.kind !== "role") &&
    frame.nodes.every(({ role }) => role === "spare")
  )
    return ["The nodes start.", "Each first asks the others whether the cluster already exists."];
  if (connected.length === 0)
    return [
      "No majority is left, so writes wait.",
      `${cause}It takes ${majority(voters)} of ${voters.length} nodes to elect a leader or to commit.`,
    ];
  if (leader && leader.term >= (first?.term ?? 0)) return undefined;
  if (!first)
    return [
      "No leader reaches a majority. The timers run down.",
      `${cause}The first node whose timer runs out will campaign.`,
    ];
  const rivals = candidates
    .filter(({ role, term }) => role === "candidate" && term === first.term)
    .map(({ id }) => id);
  if (rivals.length > 1)
    return [
      `${capital(named("node", rivals.sort()))} compete for term ${first.term}.`,
      "Each node has one vote. If nobody gets a majority, random timers start the next term.",
    ];
  if (first.role === "pre_candidate")
    return [
      `Node ${first.id} asks whether it could win.`,
      `${cause}Node ${first.id}’s timer ran out without a word from a leader.`,
    ];
  const missing = Math.max(1, majority(voters) - first.granted.length);
  return [
    `Node ${first.id} needs ${missing === 1 ? "one more vote" : count(missing, "more vote")} to lead.`,
    `${cause}A majority hears no leader, so node ${first.id} started term ${first.term}.`,
  ];
}

/** Only a handover makes a candidate without a pre-vote. */
function isHandover(id: number, past: readonly RunEvent[]) {
  const roles = past.flatMap(({ node, what }) =>
    node === id && what.kind === "role" ? [what.role] : [],
  );
  return roles.at(-1) === "candidate" && roles.at(-2) !== "pre_candidate";
}

function ofRepair(event: RunEvent): Sentence | undefined {
  const { node, what } = event;
  if (what.kind === "role" && what.role === "leader")
    return [
      `Node ${node} has won term ${what.term}.`,
      "A majority voted for it, so its log has every committed entry.",
    ];
  if (what.kind === "truncated")
    return [
      `Node ${node} drops its entries from ${what.from} on.`,
      "They never reached a majority, so nobody was promised them. The leader’s replace them.",
    ];
  if (what.kind === "snapshot")
    return [
      `Node ${node} has installed a snapshot from node ${what.from}.`,
      "It lacked entries that the log no longer holds.",
    ];
  if (what.kind === "begun")
    return [`Node ${node} starts an empty replica.`, "It votes once it has caught up."];
  if (what.kind === "removed")
    return [`Node ${node} has given up its replica.`, "The group no longer counts on it."];
  if (what.kind === "clock_outvoted")
    return [
      `Node ${node} notices that its clock is off.`,
      "It uses the time of the majority instead.",
    ];
  return what.kind === "fault" ? [`${deed(event)[0]}.`, deed(event)[1]] : undefined;
}

function calm(frame: ClusterFrame): Sentence {
  const { leader, voters } = situation(frame);
  const isApart = (id: number) =>
    leader && (isCut(frame, leader.id, id) || isCut(frame, id, leader.id));
  const away = frame.nodes
    .filter(
      ({ id, role, paused }) => voters.includes(id) && (role === "down" || paused || isApart(id)),
    )
    .map(({ id }) => id);
  const rule = `A write is acknowledged once ${majority(voters)} of ${voters.length} nodes have it on disk.`;
  const subject = `Node ${leader?.id ?? ""} leads`;
  if (frame.at > (frame.checks_at ?? Infinity))
    return [
      `${subject}, and the final checks run.`,
      "They take no actions. Go back in time to act.",
    ];
  return away.length > 0
    ? [`${subject} without ${named("node", away)}.`, rule]
    : [`${subject}. Try to lose a write.`, `Its messages restart the others’ timers. ${rule}`];
}
