/** Finds the events of a run, and follows the news of each death. */

import type { Beliefs } from "./beliefs";
import type { Moment } from "./recording";

export const EVENT_NAMES = [
  "killed",
  "suspected", // The first member suspects a dead one.
  "rumoured", // Nobody takes it for alive any more.
  "declared", // The first member declares it faulty.
  "spread", // All do.
  "restarted",
  "returned", // All take a restarted member for alive.
  "loss",
  "stalled", // The number of stalled members changes.
  "held",
  "released",
  "mistake", // The first wrong verdict since the last event of another kind.
] as const;
export type EventName = (typeof EVENT_NAMES)[number];

export interface StoryEvent {
  readonly at: number;
  readonly name: EventName;
  /** The member concerned, or 0. */
  readonly member: number;
}

/** One piece of news on its way through the cluster. */
export interface Wave {
  /** When the first and the last member had it. */
  start?: number;
  end?: number;
  /** The time since `start`, and the share of the members that had it then. */
  readonly points: [number, number][];
}

export interface Death {
  readonly member: number;
  readonly at: number;
  readonly suspicion: Wave;
  readonly verdict: Wave;
}

export class Story {
  readonly events: StoryEvent[] = [];
  readonly deaths: Death[] = [];
  private readonly spreading = new Map<number, Death>();
  private readonly returning = new Set<number>();
  private now = 0;

  /** The last event up to `at` that has one of these names. */
  latest(at: number, names: readonly EventName[] = EVENT_NAMES) {
    return this.events.findLast((event) => event.at <= at && names.includes(event.name));
  }

  observe(before: Moment, now: Moment, beliefs: Beliefs) {
    this.now = now.at;
    if (now.truth !== before.truth) this.noteFaults(before.truth, now.truth);
    if (now.mistakes > before.mistakes && this.events.at(-1)?.name !== "mistake")
      this.note("mistake");
    for (const { member, suspicion, verdict } of this.spreading.values()) {
      const all = Math.max(1, beliefs.observers(member));
      const faulty = beliefs.holding("faulty", member);
      const doubting = faulty + beliefs.holding("suspect", member);
      this.follow(suspicion, doubting / all, member, ["suspected", "rumoured"]);
      this.follow(verdict, faulty / all, member, ["declared", "spread"]);
      if (verdict.end) this.spreading.delete(member);
    }
    for (const member of this.returning) {
      if (beliefs.holding("alive", member) < beliefs.observers(member)) continue;
      this.returning.delete(member);
      this.note("returned", member);
    }
  }

  private noteFaults(before: Moment["truth"], now: Moment["truth"]) {
    for (const member of now.dead.filter((id) => !before.dead.includes(id))) {
      const death = { member, at: this.now, suspicion: { points: [] }, verdict: { points: [] } };
      this.deaths.push(death);
      this.spreading.set(member, death);
      this.returning.delete(member);
      this.note("killed", member);
    }
    for (const member of before.dead.filter((id) => !now.dead.includes(id))) {
      this.spreading.delete(member);
      this.returning.add(member);
      this.note("restarted", member);
    }
    if (now.held !== before.held) this.note(now.held ? "held" : "released");
    if (now.stalled.length !== before.stalled.length) this.note("stalled");
    if (now.loss_percent !== before.loss_percent) this.note("loss");
  }

  private follow(wave: Wave, share: number, member: number, [first, last]: [EventName, EventName]) {
    if (wave.end || share === (wave.points.at(-1)?.[1] ?? 0)) return;
    wave.start ??= this.note(first, member);
    wave.points.push([this.now - wave.start, share]);
    if (share === 1) wave.end = this.note(last, member);
  }

  private note(name: EventName, member = 0): number {
    this.events.push({ at: this.now, name, member });
    return this.now;
  }
}
