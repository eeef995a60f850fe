/** What a violation adds to the picture of a group, and what that picture adds to the check's words. */

import { accusation } from "../run/promises";
import type { Sentence } from "../run/telling";
import type { Broken, ClusterFrame, ClusterNode, RunEvent } from "../run/types";

/**
 * The frame of `group` as the violation corrects it. A frame's logs are those that the checks
 * expect, so they still have the entries that a node was just found to have lost.
 */
export function corrected(frame: ClusterFrame, group: number): ClusterFrame {
  const { broken } = frame;
  if (!broken) return frame;
  if (broken.group !== group) return { ...frame, broken: { ...broken, entries: [] } };
  const ends = logEnds(broken);
  if (!ends) return frame;
  const { has, had } = ends;
  const mark = (node: ClusterNode): ClusterNode => ({
    ...node,
    durable: Math.min(node.durable, has.index),
    log: node.log.map(([index, term, fate, content]) => {
      const isLost = index > has.index || term > has.term;
      return [index, term, isLost ? "unreadable" : fate, content];
    }),
  });
  return {
    ...frame,
    nodes: frame.nodes.map((node) => (broken.nodes.includes(node.id) ? mark(node) : node)),
    broken: had.index > has.index || had.term > has.term ? broken : { ...broken, entries: [] },
  };
}

/** `frame` and `past` are of `group`. */
export function explanation(
  frame: ClusterFrame,
  broken: Broken,
  group: number,
  past: readonly RunEvent[],
): Sentence {
  const [title, why] = accusation(broken);
  if ((broken.group ?? group) !== group) return [title, why];
  const loss = lostState(frame, broken, past);
  const isUnmarked =
    broken.view === "cluster" && broken.nodes.length + (frame.broken?.entries.length ?? 0) === 0;
  const more =
    idleLeader(frame, broken) ??
    (isUnmarked ? "The violation identifies no node or entry, so none is marked." : "");
  return [title, loss ?? `${why} ${more}`.trim()];
}

/** Where a node's log ended before its crash, and where it ends now. Only the text has both. */
function logEnds({ invariant, text }: Broken) {
  const numbers = /had (\d+)-(\d+), has (\d+)-(\d+)$/.exec(text)?.map(Number);
  if (invariant !== "durable-lost" || !numbers) return undefined;
  const end = (nth: number) => ({ term: numbers[nth] ?? 0, index: numbers[nth + 1] ?? 0 });
  return { had: end(1), has: end(3) };
}

function lostState({ nodes }: ClusterFrame, broken: Broken, past: readonly RunEvent[]) {
  const [ends, node] = [logEnds(broken), nodes.find(({ id }) => broken.nodes.includes(id))];
  if (!ends || !node) return undefined;
  const { had, has } = ends;
  if (had.index > has.index)
    return `Node ${node.id} had everything up to entry ${had.index} on disk. After its restart, its log ${has.index > 0 ? `ends at entry ${has.index}` : "is empty"}.`;
  if (had.term > has.term)
    return `Node ${node.id} had entry ${had.index} of term ${had.term} on disk. After its restart, its log ends in term ${has.term}.`;
  const now =
    node.role === "spare" || node.role === "down"
      ? "without a replica"
      : `in ${ballot(node.term, node.voted_for)}`;
  return `Node ${node.id}’s log is no shorter, but its persisted state has changed. Before it stopped, it ${lastState(node.id, past)}. It came back ${now}.`;
}

const ballot = (term: number, vote: number | null) =>
  `term ${term}${vote === null ? "" : ` with a vote for node ${vote}`}`;

/** The term and the vote of a node when it last stopped. */
function lastState(id: number, past: readonly RunEvent[]) {
  const own = past.filter(({ node }) => node === id).map(({ what }) => what);
  const stop = own.findLastIndex(({ kind }) => kind === "stopped");
  let [term, vote, isRemoved] = [0, null as number | null, false];
  for (const what of own.slice(0, stop)) {
    if (what.kind === "term" || what.kind === "restored")
      [term, vote, isRemoved] = [what.term, what.term === term ? vote : null, false];
    if (what.kind === "vote") vote = what.candidate;
    if (what.kind === "begun") [term, vote, isRemoved] = [0, null, false];
    if (what.kind === "removed") isRemoved = true;
  }
  return `${isRemoved ? "removed its replica" : "was"} in ${ballot(term, vote)}`;
}

function idleLeader({ nodes }: ClusterFrame, { invariant }: Broken) {
  const leader = nodes.find(
    ({ role, term, log, commit }) =>
      role === "leader" && !log.some((entry) => entry[1] === term && entry[0] <= commit),
  );
  return invariant === "no-leader" && leader
    ? `Node ${leader.id} leads term ${leader.term}, but has committed nothing in it.`
    : undefined;
}
