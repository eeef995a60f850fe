/** The third lesson: a transfer across two groups, whose coordinator dies. */

import found from "./found.json";
import {
  holders,
  ids,
  replication,
  values,
  who,
  type Filter,
  type Lesson,
  type Scene,
} from "./step";

const { coordinator, heir, clips } = found.transfer;

const accounts = ({ frames }: Scene) => `${frames.map(values).join(". ")}.`;

const decision = ({ frame }: Scene) =>
  `The commit record is in ${holders(frame, "commit").length} of ${frame.nodes.length} logs in group 0.`;

const work: Filter = (item, message, frame) =>
  ["call", "answer", "vote", "vote_reply"].includes(item.kind) || replication(item, message, frame);

export const transfer: Lesson = {
  id: "transfer",
  name: "A transfer",
  topic: "transactions",
  steps: [
    {
      ...clips.groups,
      name: "Two groups",
      title: "More data needs more logs.",
      why: "A single leader can handle only so many writes. The data is therefore split up, and each part belongs to a Raft *group* with its own log and leader. Ada’s account is in group 0, and Bob’s is in group 1.",
      fact: accounts,
    },
    {
      ...clips.request,
      name: "A transaction",
      title: "Ada pays Bob 30: both balances must change, or neither.",
      why: "An all-or-nothing change like this is a *transaction*. No single log covers both accounts, so the leader of group 0 acts as the *coordinator*.",
      fact: ({ frame }) =>
        `The coordinator is ${who(ids(frame, ({ role }) => role === "leader"))}.`,
    },
    {
      ...clips.locks,
      name: "Locks",
      title: "First, the coordinator locks both accounts.",
      why: "A *lock* is an ordinary log entry, so it survives a crash. Other requests for that account wait until the lock is released.",
      request: {
        tag: "lock bob",
        why: "The coordinator asks the leader of group 1 to lock Bob’s account.",
      },
      fact: accounts,
      shows: work,
    },
    {
      ...clips.decision,
      name: "The commit record",
      title: "One entry decides the outcome for both groups.",
      why: "The coordinator computes both new balances and writes them to group 0’s log. This entry is the *commit record*: once it is committed, the transfer is final.",
      fact: decision,
      shows: (item) => item.kind === "entries" || item.kind === "answer",
    },
    {
      ...clips.death,
      name: "A crash",
      title: "The coordinator crashes at the worst possible time.",
      why: `Node ${coordinator} has not told you or group 1 the outcome, so you cannot know whether the money moved. Both accounts stay locked. After about half a second, group 1 will ask group 0 to cancel, or *abort*, the transfer.`,
      fact: accounts,
    },
    {
      ...clips.successor,
      name: "A new leader",
      title: `Node ${heir} has the commit record in its log.`,
      why: "It is elected leader of group 0 and commits the entries it inherited. Ada’s balance changes before Bob’s does. No client can see the half-finished transfer, because Bob’s account is still locked.",
      fact: accounts,
      shows: work,
    },
    {
      ...clips.late,
      name: "Too late to abort",
      title: "The abort arrives too late.",
      why: "An abort is also a log entry, and whichever comes first in the log wins. Here the commit record is first, so the abort has no effect.",
      fact: accounts,
      shows: work,
    },
    {
      ...clips.finish,
      name: "Completion",
      title: "Group 1 applies its write, which completes the transfer.",
      why: "A *finish* entry stores Bob’s new balance and releases the lock. The crashed coordinator is not needed, because the outcome is in the log.",
      fact: accounts,
      shows: work,
    },
    {
      ...clips.abort,
      name: "An earlier crash",
      title: "A crash before the commit record aborts the transfer.",
      why: "In this replay, the coordinator crashes earlier. The log has no commit record, so the abort wins. The locks are released, and neither balance changes.",
      fact: accounts,
      shows: work,
    },
  ],
};
