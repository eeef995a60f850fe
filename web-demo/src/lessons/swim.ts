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
    return own.length > 0 ? [`${state} to ${who(own)}`] : [];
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
      name: "Lists",
      title: "Every node keeps a list of who is alive.",
      why: "No node is in charge of it. Asking everyone all the time would not scale to a thousand nodes. A protocol called *SWIM* keeps the lists right with a few messages a second from each.",
      fact: ({ frame }) =>
        `${capital(who(ids(frame, (it) => it.suspects.length + it.faulty.length === 0)))} list all five as alive.`,
    },
    {
      ...clips.probe,
      name: "A probe",
      title: "Once a second, each node checks one other.",
      why: `This is a *probe*. Node ${prober} sends a *ping* to node ${target}, which answers with an *ack*. Next time it takes another node.`,
      fact: beliefs,
      shows: ({ kind }, { from, to }) =>
        (kind === "ping" && from === prober && to === target) ||
        (kind === "ack" && from === target && to === prober),
    },
    {
      ...clips.indirect,
      name: "An indirect probe",
      title: "No answer? It asks others to try.",
      why: `Here the link between nodes ${prober} and ${target} is cut, so the ping was lost. In an *indirect probe*, others ping node ${target} and pass its ack on. One bad link fools nobody.`,
      fact: beliefs,
      shows: (item, { from, to }) =>
        (item.kind === "ping_req" && from === prober) ||
        (item.kind === "ping" && to === target && from !== prober) ||
        (item.kind === "ack" && (from === target || to === prober)),
    },
    {
      ...clips.suspect,
      name: "A suspicion",
      title: "A silent node is only a suspect.",
      why: `The link is sound again, but node ${target} freezes for two seconds. Nobody reaches it. Node ${prober} cannot tell slow from dead, so it lists it only as a *suspect*.`,
      fact: beliefs,
      shows: (item, { from, to }) =>
        (item.kind === "ping_req" && from === prober) || (item.kind === "ping" && to === target),
    },
    {
      ...clips.rumour,
      name: "A rumour",
      title: "The news spreads from node to node.",
      why: "Each node that hears a *rumour* passes it on to a few others. They suspect the node without a failed probe of their own. This way of spreading news is called *gossip*.",
      fact: beliefs,
      shows: rumours("suspect"),
    },
    {
      ...clips.refutation,
      name: "A refutation",
      title: `Node ${target} wakes up and clears its name.`,
      why: "It hears the rumour about itself. To *refute* it, it raises its *incarnation*, a number that only it may raise. News with a higher incarnation beats all older news.",
      fact: beliefs,
      shows: rumours("alive"),
    },
    {
      ...clips.faulty,
      name: "A verdict",
      title: "A dead node cannot refute.",
      why: `Now node ${target} really dies. A probe fails, and the suspicion spreads as before. After some seconds without a refutation, the nodes list it as *faulty*.`,
      fact: beliefs,
    },
  ],
};
