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
      `The simulator injects “${name}”${node ? ` at node ${node}` : ""}`,
      "The seed or scenario determines which faults occur and when.",
    ];
  }
  const [name = "", ...rest] = what.kind === "acted" ? what.act.split(".") : [];
  const [one = 0, two = 0] = rest.map(Number);
  const deeds: Record<string, readonly [string, string]> = {
    kill: [
      `You killed node ${one}`,
      "Data written to disk survives. Everything in memory is lost.",
    ],
    unplug: [`You cut the power to node ${one}`, "Unsynced writes may be lost or torn."],
    restart: [
      `You restarted node ${one}`,
      "It recovers its state from disk and waits to hear from a leader.",
    ],
    pause: [
      `You paused node ${one}`,
      "It stops running for two seconds, and is unaware of the pause.",
    ],
    skew: [
      `You set the clock of node ${one} a minute ahead`,
      "Timers do not use the wall clock. Key expiry follows the clocks of the majority.",
    ],
    drain: [
      `You asked to drain node ${one}`,
      "Its replicas move away, provided that enough other nodes have joined.",
    ],
    restore: [`You asked to restore node ${one}`, "It may hold replicas again."],
    replace: [
      `You gave node ${one} an empty disk`,
      "It has lost its voting record, so it must rejoin as a learner.",
    ],
    put: [`You sent a write to node ${one}`, "The leader responds once a majority has it on disk."],
    set: [`You sent a write to node ${one}`, "The leader responds once a majority has it on disk."],
    pay: [`You sent a transfer to node ${one}`, "Both accounts change, or neither."],
    get: [
      `You sent a read to node ${one}`,
      "The leader first confirms with a majority that it is still the leader.",
    ],
    lease: [
      `You sent a lease read to node ${one}`,
      "The leader serves reads locally while its lease is valid.",
    ],
    follow: [
      `You sent a follower read to node ${one}`,
      "The node asks the leader which entries it must apply first.",
    ],
    hold: ["You held a message", "It is delayed by one second, so later messages overtake it."],
    drop: ["You dropped a message", "The sender is not notified, and has to retry."],
    double: ["You sent a message twice", "The duplicate must be harmless."],
    cut: [
      `You cut the link from node ${one} to node ${two}`,
      "Messages in that direction are lost, and the connection will time out.",
    ],
    mend: [`You restored the link between nodes ${one} and ${two}`, "The nodes reconnect."],
    split: [
      `You isolated ${named("node", rest.map(Number))}`,
      "Only a side with a majority can commit.",
    ],
    heal: [
      "You healed the network",
      "The nodes reconnect. A leader from an older term must step down.",
    ],
    add: [
      "You invited a node",
      "It joins with no data, and receives replicas when the cluster map assigns them.",
    ],
  };
  return deeds[name] ?? [`You ran “${name}”`, ""];
}
