/** A moment of a run as a query. The engine checks the ranges of the run's own numbers. */

import type { GossipAct, GossipActKind, GossipRun } from "../../pkg/slim/norikv_web.js";
import { EVENT_NAMES, type EventName } from "./story";

const ACT_KINDS: readonly GossipActKind[] = ["kill", "restart", "loss", "stall"];

export interface Address {
  readonly run: GossipRun;
  readonly at: number | undefined;
  readonly hash: string | undefined;
  readonly until?: EventName | undefined;
  /** The selected member. */
  readonly member: number;
  /** The member that the grid is about, or 0 for all. By default it follows the last action. */
  readonly about: number | undefined;
}

/** Every member has a table of all others, and a phone has little memory. */
export const membersMax = () => (Math.min(screen.width, screen.height) < 500 ? 500 : 2000);

export function parse(query: URLSearchParams): Address {
  const whole = (name: string, min = 0, max = 999_999_999) => {
    const text = query.get(name);
    if (text === null) return undefined;
    if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
    throw new Error(`In the URL, “${name}” must be a whole number from ${min} to ${max}.`);
  };
  const choice = <T extends string>(name: string, choices: readonly T[]) => {
    const found = choices.find((each) => each === query.get(name));
    if (found || !query.has(name)) return found;
    throw new Error(`In the URL, “${name}” must be one of: ${choices.join(", ")}.`);
  };
  const acts = (query.get("acts") ?? "").split("_").filter(Boolean).map(parseAct);
  const at = whole("at");
  const wanted = whole("members", 10, 2000) ?? 1000;
  // With fewer members, a shared moment would be another run.
  const members = acts.length > 0 || at !== undefined ? wanted : Math.min(wanted, membersMax());
  const lifeguard = choice("lifeguard", ["on", "off"]) !== "off";
  return {
    run: { seed: query.get("seed") ?? "1", members, lifeguard, acts },
    at,
    hash: query.get("hash") ?? undefined,
    until: choice("until", EVENT_NAMES),
    member: whole("member", 1, members) ?? 7,
    about: whole("about", 0, members),
  };
}

function parseAct(text: string): GossipAct {
  const [, at, name, value] = /^(\d{1,9})\.([a-z]+)\.(\d{1,9})$/.exec(text) ?? [];
  const kind = ACT_KINDS.find((each) => each === name);
  if (kind) return { at: Number(at), kind, value: Number(value) };
  throw new Error(`In the URL, “${text.slice(0, 40)}” is not an action like “1000.kill.4”.`);
}

export function format({ run, ...moment }: Address): URLSearchParams {
  const query = new URLSearchParams({ seed: run.seed, members: String(run.members) });
  if (!run.lifeguard) query.set("lifeguard", "off");
  if (run.acts.length > 0)
    query.set("acts", run.acts.map(({ at, kind, value }) => `${at}.${kind}.${value}`).join("_"));
  for (const [name, value] of Object.entries(moment)) {
    if (value !== undefined) query.set(name, String(value));
  }
  return query;
}
