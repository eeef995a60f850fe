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
  `The decision is in ${holders(frame, "commit").length} of ${frame.nodes.length} logs of group 0.`;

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
      why: "One leader cannot order everything. So the data is divided, and each part has a *group* with its own log and its own leader. Ada’s account is in group 0, and Bob’s in group 1.",
      fact: accounts,
    },
    {
      ...clips.request,
      name: "A transaction",
      title: "Ada pays Bob 30: both must change, or neither.",
      why: "Such a change is a *transaction*. No single log holds both accounts, so one node steers it: the *coordinator*, which is the leader of group 0.",
      fact: ({ frame }) =>
        `The coordinator is ${who(ids(frame, ({ role }) => role === "leader"))}.`,
    },
    {
      ...clips.locks,
      name: "Locks",
      title: "First it locks both accounts.",
      why: "A *lock* is an entry like any other, so it survives a crash. Until it is released, other reads and writes of that account wait.",
      request: {
        tag: "lock bob",
        why: "The coordinator asks the leader of group 1 to lock Bob’s account.",
      },
      fact: accounts,
      shows: work,
    },
    {
      ...clips.decision,
      name: "The decision",
      title: "One entry decides for both groups.",
      why: "The coordinator works out both new balances, and writes them into the log of group 0. This entry, “commit”, is the *decision*: once it is committed, the transfer has happened.",
      fact: decision,
      shows: (item) => item.kind === "entries" || item.kind === "answer",
    },
    {
      ...clips.death,
      name: "The crash",
      title: "The coordinator dies at the worst moment.",
      why: `Node ${coordinator} has told neither group 1 nor you. You cannot know whether the money moved. Both accounts stay locked. After half a second, group 1 will ask group 0 to *abort*: to give the transfer up.`,
      fact: accounts,
    },
    {
      ...clips.successor,
      name: "A successor",
      title: `Node ${heir} finds the decision in its log.`,
      why: "Group 0 elects it, and it commits the entries that it inherited. Ada has paid, and Bob has nothing yet. Nobody can see that half, because Bob’s account is still locked.",
      fact: accounts,
      shows: work,
    },
    {
      ...clips.late,
      name: "Too late to abort",
      title: "The abort comes too late.",
      why: "An abort is an entry too. Of a decision and an abort, the one that is first in the log wins. Here that is the decision, so the abort changes nothing.",
      fact: accounts,
      shows: work,
    },
    {
      ...clips.finish,
      name: "The finish",
      title: "Group 1 gets its part, and the transfer is whole.",
      why: "An entry named *finish* stores Bob’s new balance and releases the lock. The dead coordinator was not needed: all that it had decided was in a log.",
      fact: accounts,
      shows: work,
    },
    {
      ...clips.abort,
      name: "An earlier crash",
      title: "Had it died before deciding, nothing would have changed.",
      why: "Here is the same transfer with an earlier crash. The log has no decision, so the abort wins. Group 1 finishes without a write, and both balances stay.",
      fact: accounts,
      shows: work,
    },
  ],
};
