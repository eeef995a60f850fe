/** The first lesson: from one value to the repair of a log. */

import { majority } from "../cluster/situation";
import { capital, count, duration } from "../kit/format";
import type { ClusterFrame } from "../run/types";
import found from "./found.json";
import {
  holders,
  ids,
  isReceipt,
  kinds,
  node,
  replication,
  values,
  who,
  type Lesson,
  type Scene,
} from "./step";

const { first, heir, partner, third, clips } = found.raft;

const stored = ({ frame }: Scene) => `${values(frame)}.`;

const copies = (frame: ClusterFrame, content: string) =>
  `“${content}” is in ${holders(frame, content).length} of ${frame.nodes.length} logs`;

const leaders = ({ frame }: Scene) =>
  frame.nodes
    .filter(({ role }) => role === "leader")
    .map(({ id, term }) => `Node ${id} leads term ${term}.`)
    .join(" ") || "No node leads.";

function nextTimer({ frame }: Scene) {
  const [next] = frame.nodes
    .flatMap(({ id, timer }) => (timer ? [{ id, left: timer[1] - frame.at }] : []))
    .sort((a, b) => a.left - b.left);
  return next ? `The timer of node ${next.id} has the least left: ${duration(next.left)}.` : "";
}

function conflicts({ frame }: Scene) {
  const stale = ids(frame, ({ log }) => log.some(([, , fate]) => fate === "conflicting"));
  return `${stale.length > 0 ? `The log conflicts on ${who(stale)}` : "No log conflicts"}. ${values(frame)}.`;
}

export const raft: Lesson = {
  id: "raft",
  name: "Raft",
  topic: "Raft",
  steps: [
    {
      ...clips.value,
      name: "A value",
      title: "A database remembers a value.",
      why: "You send x = 10 to one server, a *node*. It stores the value and answers. This lesson grows that node into five, which agree by a protocol called *Raft*.",
      fact: stored,
    },
    {
      ...clips.log,
      name: "A log",
      title: "Every change first goes into a log.",
      why: "The *log* is a list on disk. Each change is one *entry*, and the node carries them out in order. The first entry only names the nodes.",
      fact: ({ frame }) =>
        `The log has ${count(node(frame, 1).log.length, "entry", "entries")}. ${values(frame)}.`,
    },
    {
      ...clips.leader,
      name: "A leader",
      title: "One node can die, so five keep the same log.",
      why: "Equal logs give equal values. To keep them equal, only one node adds entries: the *leader*. Each of the others is a *follower*.",
      fact: ({ frame }) =>
        `The leader is ${who(ids(frame, ({ role }) => role === "leader"))}. ${values(frame)}.`,
    },
    {
      ...clips.copies,
      name: "Copies",
      title: "The leader copies each entry to its followers.",
      why: "You send x = 30. Watch it enter the logs. No value changes yet, for the leader does not know who has it.",
      fact: ({ frame }) => `${copies(frame, "x = 30")}. ${values(frame)}.`,
      shows: kinds("entries"),
    },
    {
      ...clips.majority,
      name: "A majority",
      title: "Three of five make it final.",
      why: "The leader waits only for a *majority*: more than half of the nodes, itself included. Then the entry is *committed*, and the leader changes its value and answers you.",
      fact: ({ frame }) => {
        const { peers, log, commit } = node(frame, first);
        const known = 1 + peers.filter(([, , matched]) => matched >= log.length).length;
        const verdict =
          commit >= log.length ? "Three were enough: “x = 30” is" : "“x = 30” is not yet";
        return `The leader knows of ${count(known, "copy", "copies")}. ${verdict} committed.`;
      },
      shows: isReceipt,
    },
    {
      ...clips.heartbeat,
      name: "Heartbeats",
      title: "The followers hear of it a moment later.",
      why: "Several times a second the leader sends a *heartbeat*, which says how much is committed. A follower then fills in those entries and changes its value.",
      fact: stored,
      shows: kinds("heartbeat"),
    },
    {
      ...clips.timer,
      name: "Timers",
      title: "Each follower listens for the leader.",
      why: "The arc around a follower is its *timer*. It runs down, and each heartbeat winds it up again to a random length.",
      fact: nextTimer,
      shows: kinds("heartbeat"),
    },
    {
      ...clips.term,
      name: "A term",
      title: "Leaders are numbered.",
      why: "Time is divided into numbered periods. Each is a *term*, and has at most one leader. Every entry carries the term in which it was written, as a small number and a colour.",
      fact: leaders,
    },
    {
      ...clips.silence,
      name: "Silence",
      title: "The leader dies, and the timers run down.",
      why: "No more heartbeats come. The timers have different lengths, so usually one runs out well before the others.",
      fact: nextTimer,
      shows: kinds("heartbeat"),
    },
    {
      ...clips.preVote,
      name: "A pre-vote",
      title: `Node ${heir} asks whether the others miss the leader too.`,
      why: "It needs the support of a majority to take over, one *vote* from each. First it only asks, in a *pre-vote*. So a node with a bad cable cannot unseat a healthy leader. Once a majority agrees, it starts the next term as a *candidate*.",
      fact: ({ frame }) => {
        const { role, granted, voters } = node(frame, heir);
        return role === "candidate"
          ? `${majority(voters)} of ${voters.length} would vote for node ${heir}: a majority. It is now a candidate.`
          : `${capital(who(granted.toSorted()))} would vote for node ${heir}.`;
      },
      shows: kinds("pre_vote", "pre_vote_reply"),
    },
    {
      ...clips.election,
      name: "An election",
      title: `Node ${heir} wins term 2.`,
      why: "In the *election* the candidate asks again, now for real votes. A node votes once in a term, so only one candidate can get a majority. The winner opens its term with an empty entry, a *no-op*.",
      fact: (scene) =>
        `${capital(who(ids(scene.frame, (it) => it.term === 2 && it.voted_for === heir)))} voted for node ${heir}. ${leaders(scene)}`,
      shows: kinds("vote", "vote_reply"),
    },
    {
      ...clips.comeback,
      name: "The return",
      title: `Node ${first} returns as a follower.`,
      why: "It sees a higher term, and catches up. Nothing committed was lost, and that is no luck: a majority holds each committed entry, and none of them votes for a log that is behind its own.",
      fact: (scene) => `${leaders(scene)} ${stored(scene)}`,
      shows: replication,
    },
    {
      ...clips.partition,
      name: "A partition",
      title: "A leader without a majority cannot commit.",
      why: `A *partition* splits the network, and leaves node ${heir} with one follower. You send it x = 99. Two copies are too few, so no value changes and you get no answer.`,
      fact: ({ frame }) => `${copies(frame, "x = 99")}. ${values(frame)}.`,
      shows: replication,
    },
    {
      ...clips.rival,
      name: "Two leaders",
      title: `The other side elects node ${third}.`,
      why: `Three of five are a majority, so they can hold an election by themselves. Node ${heir} still believes that it leads. That does no harm: its term is older, and it can commit nothing.`,
      fact: leaders,
      shows: (item, message, frame) =>
        ![partner, heir].includes(message.from) &&
        ![partner, heir].includes(message.to) &&
        kinds("pre_vote", "pre_vote_reply", "vote", "vote_reply")(item, message, frame),
    },
    {
      ...clips.conflict,
      name: "A conflict",
      title: "Now two logs disagree.",
      why: `You send x = 50 to node ${third}, which commits it. Its no-op has taken the place at which the small side holds x = 99. That is a *conflict*: x = 99 can never be committed. Node ${heir} has heard from no majority for as long as a timer runs, so it stops leading.`,
      fact: conflicts,
      shows: (item, message, frame) => message.term === 3 && replication(item, message, frame),
    },
    {
      ...clips.repair,
      name: "The repair",
      title: "The network heals, and the leader repairs the logs.",
      why: `${capital(who([partner, heir].sort()))} drop x = 99, and take the leader’s entries instead. You were never told that x = 99 was stored, so no promise is broken.`,
      fact: conflicts,
      shows: (item, message, frame) =>
        item.kind === "rejected" || replication(item, message, frame),
    },
    {
      ...clips.names,
      name: "The paper’s names",
      title: "That is Raft. Here are its real names.",
      why: "The card has a node’s state as the paper names it. *currentTerm* and *votedFor* decide elections. *commitIndex* and *lastApplied* count the entries that are committed and that are in the value. For each follower, *nextIndex* is the entry to send next, and *matchIndex* the last that it is known to have.",
      fact: (scene) => `${leaders(scene)} ${stored(scene)}`,
      card: third,
    },
  ],
};
