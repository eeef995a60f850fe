/** The server's verdicts as the page writes them. */

import { hue, type Shape } from "../../kit/shapes";
import type { Condition, Group, Member, Replica } from "./overview";

/** The worst first. */
export const CONDITIONS: Record<Condition, string> = {
  no_majority: "without a majority",
  unknown: "out of reach",
  no_leader: "without a leader",
  degraded: "short of a voter",
  serves: "serving",
};

export const STATES: Record<Member["state"], string> = {
  ready: "serves",
  not_ready: "cannot serve",
  halted: "has a failed disk",
  silent: "does not answer",
  invited: "has not joined yet",
};

export const ROLES: Record<Shape, string> = {
  leader: "leader",
  follower: "follower",
  candidate: "candidate",
  pre_candidate: "pre-candidate",
  learner: "learner",
  down: "missing",
};

export const nameOf = ({ id }: Group) => (id === "map" ? "the map" : `group ${id}`);

export const hueOf = ({ log }: Replica) => (log ? hue(log.term) : "muted");
