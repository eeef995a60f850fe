/** The one sentence: what happens now, and why. The first rule that has something to say wins. */

import { capital, count, duration, named } from "../kit/format";
import { deed, isFault, isGossip, isHarm } from "../run/events";
import { accusation } from "../run/promises";
import { tell, type Sentence } from "../run/telling";
import type { ClusterFrame, RunEvent } from "../run/types";
import { isAwake, isCut, majority, quorum, situation } from "./situation";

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
    latest(news, isOfVisitor) ??
    (showsGossip ? latest(news, isRumour) : undefined) ??
    election(frame, past) ??
    latest(news, isRepair) ??
    calm(frame)
  );
}

export const recent = (frame: ClusterFrame, past: readonly RunEvent[]) =>
  past.filter(({ at }) => at > frame.at - NEWS_MS);

export function latest(events: readonly RunEvent[], matters: (event: RunEvent) => boolean) {
  const event = events.findLast(matters);
  return event && tell(event);
}

export function ending({
  broken,
  finished,
  undecided,
  at,
  end,
}: ClusterFrame): Sentence | undefined {
  if (broken) return accusation(broken);
  if (at !== end) return undefined;
  if (undecided)
    return [
      "The run has finished, but the check is inconclusive.",
      "The checker reached its search limit on one key’s history. This does not count as a pass.",
    ];
  return [
    "The run finished with no violations.",
    finished
      ? "The cluster recovered and passed the final checks."
      : "A run lasts an hour at most.",
  ];
}

export const isOfVisitor = ({ what }: RunEvent) =>
  ["acted", "written", "read", "transferred", "failed"].includes(what.kind);

/** That a member is alive is news only after the start. */
const isRumour = (event: RunEvent) =>
  isGossip(event) && (event.what.kind !== "trusts" || event.what.incarnation > 0);

const isRepair = ({ what }: RunEvent) =>
  (what.kind === "role" && what.role === "leader") ||
  ["truncated", "snapshot", "begun", "removed", "clock_outvoted", "disk", "fault"].includes(
    what.kind,
  );

function election(frame: ClusterFrame, past: readonly RunEvent[]): Sentence | undefined {
  const { leader, candidates, connected } = situation(frame);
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
    (first && first.voters.length > 1 && isHandover(first.id, past) ? first.id : undefined);
  if (heir !== undefined)
    return [
      `Node ${heir} takes over from the leader.`,
      "In a leadership transfer, the leader tells it to start an election without waiting for its timer.",
    ];
  if (frame.voters.length === 0)
    return [
      "The group has no replica yet.",
      "A new node first asks the others whether the cluster already exists.",
    ];
  if (connected.length === 0)
    return [
      "No majority is available, so writes are blocked.",
      `${cause}It takes ${quorum(frame)} to elect a leader or to commit.`,
    ];
  if (leader && leader.term >= (first?.term ?? 0)) return undefined;
  if (!first)
    return connected.some(({ timer }) => timer)
      ? [
          "No leader can reach a majority. Timers are running.",
          `${cause}A node can start an election when its timer expires.`,
        ]
      : [
          "No leader can reach a majority.",
          `${cause}The group is quiesced, so no timers are running.`,
        ];
  const rivals = candidates
    .filter(({ role, term }) => role === "candidate" && term === first.term)
    .map(({ id }) => id);
  if (rivals.length > 1)
    return [
      `${capital(named("node", rivals.sort()))} compete for term ${first.term}.`,
      "Each node has one vote. If no candidate gets a majority, a new election starts after a random timeout.",
    ];
  if (first.role === "pre_candidate")
    return [
      `Node ${first.id} asks whether it could win.`,
      `${cause}Node ${first.id}’s timer expired before it heard from a leader.`,
    ];
  const lacking = frame.voters.map(
    (set) => majority(set) - set.filter((id) => first.granted.includes(id)).length,
  );
  const missing = Math.max(1, ...lacking);
  return [
    `Node ${first.id} needs ${missing === 1 ? "one more vote" : count(missing, "more vote")} to win.`,
    `${cause}A majority has not heard from a leader, so node ${first.id} started term ${first.term}.`,
  ];
}

/** Among several voters, only a handover makes a candidate without a pre-vote. */
function isHandover(id: number, past: readonly RunEvent[]) {
  const roles = past.flatMap(({ node, what }) =>
    node === id && what.kind === "role" ? [what.role] : [],
  );
  return roles.at(-1) === "candidate" && roles.at(-2) !== "pre_candidate";
}

function calm(frame: ClusterFrame): Sentence {
  const { leader, voters } = situation(frame);
  const isApart = (id: number) =>
    leader && (isCut(frame, leader.id, id) || isCut(frame, id, leader.id));
  const away = frame.nodes
    .filter((node) => voters.includes(node.id) && (!isAwake(node) || isApart(node.id)))
    .map(({ id }) => id);
  const troubles = frame.nodes
    .filter(({ troubles }) => troubles.length > 0)
    .map(({ id, troubles }) => `Node ${id}: ${troubles.join(", ")}. `)
    .join("");
  const rule = `${troubles}A write is acknowledged once ${quorum(frame)} have it on disk.`;
  const subject = `Node ${leader?.id ?? ""} leads`;
  if (frame.at > (frame.checks_at ?? Infinity))
    return [
      `${subject}. The final checks are running.`,
      `${troubles}Actions are disabled during these checks. Rewind to make changes.`,
    ];
  if (away.length > 0) return [`${subject} without ${named("node", away)}.`, rule];
  if (troubles) return [`${subject}, but the cluster is degraded.`, rule];
  if (leader?.asleep)
    return [`${subject}, and the group is quiesced.`, "It is idle, so it sends no heartbeats."];
  return [`${subject}. Try to lose a write.`, `This is Raft. ${rule}`];
}
