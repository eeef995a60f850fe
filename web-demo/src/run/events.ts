/** Which events matter, and what they are called. */

import { named } from "../kit/format";
import type { RunEvent } from "./types";

export const isFault = ({ what }: RunEvent) =>
  (what.kind === "acted" && what.refusal === null) || what.kind === "fault";

export const isGossip = ({ what }: RunEvent) =>
  ["suspects", "condemns", "trusts"].includes(what.kind);

export const isTurningPoint = (event: RunEvent) =>
  isFault(event) || (event.what.kind === "role" && event.what.role === "leader");

export const isHarm = ({ what }: RunEvent) =>
  what.kind === "acted"
    ? !/^(put|set|pay|get|lease|follow|restart|heal|mend|add|drain|restore)/.test(what.act)
    : what.kind === "fault" && !/^(Transfer|ChangeReplicas|Drain|Join)$/.test(what.name);

/** The events that `until` can name in an address. */
export const AWAITED = new Map<string, (event: RunEvent, all: readonly RunEvent[]) => boolean>([
  ["acknowledged", ({ what }) => what.kind === "acknowledged"],
  ["written", ({ what }) => what.kind === "written"],
  ["truncated", ({ what }) => what.kind === "truncated"],
  ["leader", ({ what }) => what.kind === "role" && what.role === "leader"],
  [
    "rival",
    (event, all) =>
      campaign(event) > 0 &&
      all.some((other) => other.at < event.at && campaign(other) === campaign(event)),
  ],
]);

/** The term in which the event's node became a candidate, or 0. */
export const campaign = ({ what }: RunEvent) =>
  what.kind === "role" && what.role === "candidate" ? what.term : 0;

/** What the visitor or the plan did, and what to expect of it. */
export function deed({ what, node }: RunEvent): readonly [string, string] {
  if (what.kind === "fault") {
    const name = what.name.replace(/\B[A-Z]/g, " $&").toLowerCase();
    return [
      `The plan injects “${name}”${node ? ` at node ${node}` : ""}`,
      "The seed or the scenario decides each fault and its time.",
    ];
  }
  const [name = "", ...rest] = what.kind === "acted" ? what.act.split(".") : [];
  const [one = 0, two = 0] = rest.map(Number);
  const deeds: Record<string, readonly [string, string]> = {
    kill: [`You killed node ${one}`, "Its disk keeps what it wrote. Its memory is gone."],
    unplug: [`You pulled the plug of node ${one}`, "What it had not synced is lost or torn."],
    restart: [
      `You restarted node ${one}`,
      "It reads what its disk holds, and waits to hear from a leader.",
    ],
    pause: [`You paused node ${one}`, "For two seconds it handles nothing, and does not know it."],
    skew: [
      `You set the clock of node ${one} a minute ahead`,
      "Timers ignore the time of day. Values expire by the majority’s clocks.",
    ],
    drain: [
      `You asked to drain node ${one}`,
      "Its replicas move away, provided that enough other nodes have joined.",
    ],
    restore: [`You asked to restore node ${one}`, "It may hold replicas again."],
    replace: [
      `You gave node ${one} an empty disk`,
      "It has forgotten its votes, so it may return only as a learner.",
    ],
    put: [`You sent a write to node ${one}`, "The leader answers once a majority has it on disk."],
    set: [`You sent a write to node ${one}`, "The leader answers once a majority has it on disk."],
    pay: [`You sent a transfer to node ${one}`, "Both accounts change, or neither."],
    get: [
      `You sent a read to node ${one}`,
      "The leader first asks a majority whether it still leads.",
    ],
    lease: [
      `You sent a lease read to node ${one}`,
      "The leader answers alone while its lease lasts.",
    ],
    follow: [
      `You sent a follower read to node ${one}`,
      "The node asks the leader how much it must have applied.",
    ],
    hold: ["You held a message", "It goes on in one second. Later ones overtake it."],
    drop: ["You dropped a message", "Its sender does not know. It can only try again."],
    double: ["You sent a message twice", "The second copy must do no harm."],
    cut: [
      `You cut the link from node ${one} to node ${two}`,
      "Messages that way are lost, and the connection will time out.",
    ],
    mend: [`You mended the link between nodes ${one} and ${two}`, "They connect again."],
    split: [
      `You cut off ${named("node", rest.map(Number))}`,
      "Only a side with a majority can commit.",
    ],
    heal: [
      "You healed the network",
      "The nodes connect again. A leader of an older term must step down.",
    ],
    add: ["You invited a node", "It joins empty, and gets replicas when the map moves some to it."],
  };
  return deeds[name] ?? [`You did “${name}”`, ""];
}
