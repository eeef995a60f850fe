/** The server's words as the page writes them. */

import { html } from "lit";

import { capital } from "../kit/format";
import { hue, type Shape } from "../kit/shapes";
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

export function bytes(value: number) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, value)) / 10));
  return `${(value / 1024 ** power).toFixed(power ? 1 : 0)} ${["B", "KiB", "MiB", "GiB", "TiB"][power] ?? ""}`;
}

export const age = (ms: number) =>
  ms < 120_000 ? `${Math.round(ms / 1000)} s` : `${Math.round(ms / 60_000)} min`;

/** A message of the server as a sentence, with its commands set as code. */
export const prose = (text: string) =>
  html`${capital(text)
    .split("`")
    .map((part, nth) => (nth % 2 ? html`<code>${part}</code>` : part))}.`;
