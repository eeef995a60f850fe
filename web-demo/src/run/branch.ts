/** One future of a run: its acts, and the events that the engine has reported of it. */

import { actsUntil } from "./goal";
import type { Broken, ClusterFrame, NodeRole, RunEvent } from "./types";

/** A time in which a node kept its role and its term. */
export interface Span {
  readonly from: number;
  to: number;
  readonly role: NodeRole;
  readonly term: number;
}

export class Branch {
  /** How far the engine has run it. */
  reached = 0;
  end: number | null = null;
  /** The promise that it breaks, once a frame has had it. */
  broken: Broken | null = null;
  /** Whether the page has gone to that fault. It does so once by itself. */
  isFaultShown = false;
  #cache:
    { count: number; group: number; events: RunEvent[]; lanes: Map<number, Span[]> } | undefined;

  constructor(
    readonly acts: readonly string[],
    readonly events: RunEvent[] = [],
  ) {}

  /** Records a frame that was asked for when `known` events were here. */
  record(frame: ClusterFrame, known: number) {
    for (const event of frame.events.slice(this.events.length - known)) this.events.push(event);
    this.end ??= frame.end;
    this.broken ??= frame.broken;
    this.reached = this.end ?? Math.max(this.reached, frame.at);
  }

  /** The branch that shares the past up to `at`, and goes on with `acts`. */
  fork(at: number, acts: readonly string[]): Branch {
    const past = this.events.filter((event) => event.at <= at);
    return new Branch([...actsUntil(this.acts, at), ...acts.map((act) => `${at}.${act}`)], past);
  }

  /** The events that concern `group`, and each node's spans in it. */
  of(group: number) {
    const count = this.events.length;
    if (this.#cache?.count !== count || this.#cache.group !== group) {
      const events = this.events.filter((event) => (event.group ?? group) === group);
      this.#cache = { count, group, events, lanes: lanes(events) };
    }
    return this.#cache;
  }

  /** The time of the first event that `other` does not share. */
  differsFrom(other: Branch): number | undefined {
    for (const [nth, own] of this.events.entries()) {
      const theirs = other.events[nth];
      if (
        theirs &&
        (own.at !== theirs.at || own.node !== theirs.node || own.what.kind !== theirs.what.kind)
      )
        return Math.min(own.at, theirs.at);
    }
    return undefined;
  }
}

function lanes(events: readonly RunEvent[]) {
  const lanes = new Map<number, Span[]>();
  for (const event of events) {
    const spans = lanes.get(event.node) ?? [];
    const last = spans.at(-1);
    const changed = change(event, last);
    if (!changed) continue;
    if (last) last.to = event.at;
    if (last?.from === event.at) spans.pop();
    spans.push({ role: "spare", term: 0, ...last, ...changed, from: event.at, to: Infinity });
    lanes.set(event.node, spans);
  }
  return lanes;
}

function change({ what }: RunEvent, last: Span | undefined): Partial<Span> | undefined {
  if (what.kind === "role") return { role: what.role, term: what.term };
  if (what.kind === "term")
    return last?.role === "spare" ? { role: "follower", term: what.term } : { term: what.term };
  if (what.kind === "started") return { role: "spare" };
  if (what.kind === "restored") return { role: "follower", term: what.term };
  if (what.kind === "stopped") return { role: "down" };
  if (what.kind === "begun") return { role: "follower" };
  if (what.kind === "removed") return { role: "spare", term: 0 };
  return undefined;
}
