/** The second lesson: how the nodes find out who is alive. */

import { capital } from "../kit/format";
import type { ClusterNode } from "../run/types";
import found from "./found.json";
import { ids, who, type Filter, type Lesson, type Scene } from "./step";

const { prober, target, clips } = found.swim;

export const belief = ({ suspects, faulty }: ClusterNode, member: number) =>
  faulty.includes(member) ? "faulty" : suspects.includes(member) ? "suspect" : "alive";

/** What the others believe of the target. */
function beliefs({ frame }: Scene) {
  const parts = (["alive", "suspect", "faulty"] as const).flatMap((state) => {
    const own = ids(frame, (it) => it.id !== target && belief(it, target) === state);
    return own.length > 0 ? [`${state} according to ${who(own)}`] : [];
  });
  return `Node ${target} is ${parts.join("; ")}.`;
}

const rumours =
  (state: string): Filter =>
  (item) =>
    item.kind === "rumour" && item.member === target && item.state === state;

export const swim: Lesson = {
  id: "swim",
  name: "SWIM",
  topic: "SWIM",
  steps: [
    {
      ...clips.lists,
      name: "Member lists",
      title: "Every node keeps a list of which nodes are alive.",
      why: "There is no central list, and having every node check all the others would not scale to a thousand nodes. A protocol called *SWIM* keeps the lists up to date with a few messages per node per second.",
      fact: ({ frame }) =>
        `${capital(who(ids(frame, (it) => it.suspects.length + it.faulty.length === 0)))} list all five as alive.`,
    },
    {
      ...clips.probe,
      name: "A probe",
      title: "Once per second, each node checks one other node.",
      why: `This check is called a *probe*. Node ${prober} sends a *ping* to node ${target}, which responds with an *ack*. The next probe goes to a different node.`,
      fact: beliefs,
      shows: ({ kind }, { from, to }) =>
        (kind === "ping" && from === prober && to === target) ||
        (kind === "ack" && from === target && to === prober),
    },
    {
      ...clips.indirect,
      name: "An indirect probe",
      title: "If there is no response, it asks other nodes to try.",
      why: `Here the link between ${who([prober, target].sort())} is down, so the ping was lost. In an *indirect probe*, other nodes ping node ${target} and relay its ack. One bad link does not cause a false alarm.`,
      fact: beliefs,
      shows: (item, { from, to }) =>
        (item.kind === "ping_req" && from === prober) ||
        (item.kind === "ping" && to === target && from !== prober) ||
        (item.kind === "ack" && (from === target || to === prober)),
    },
    {
      ...clips.suspect,
      name: "A suspicion",
      title: "An unresponsive node is only suspected at first.",
      why: `The link is back up, but node ${target} freezes for two seconds and responds to no one. Node ${prober} cannot tell a slow node from a dead one, so it marks node ${target} as *suspect*.`,
      fact: beliefs,
      shows: (item, { from, to }) =>
        (item.kind === "ping_req" && from === prober) || (item.kind === "ping" && to === target),
    },
    {
      ...clips.rumour,
      name: "A rumour",
      title: "The suspicion spreads from node to node.",
      why: `Each node that hears a *rumour* passes it on to a few others. They suspect node ${target} even though none of their own probes has failed. This way of spreading updates is called *gossip*.`,
      fact: beliefs,
      shows: rumours("suspect"),
    },
    {
      ...clips.refutation,
      name: "A refutation",
      title: `Node ${target} resumes and announces that it is alive.`,
      why: "It hears the rumour about itself. To *refute* it, the node increments its *incarnation*, a number that no other node may change. An update with a higher incarnation overrides all older ones.",
      fact: beliefs,
      shows: rumours("alive"),
    },
    {
      ...clips.faulty,
      name: "A real failure",
      title: "A dead node cannot refute a suspicion.",
      why: `Now node ${target} really crashes. A probe fails, and the suspicion spreads as before. After several seconds without a refutation, the other nodes mark it as *faulty*.`,
      fact: beliefs,
    },
  ],
};
