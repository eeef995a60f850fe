/** A recording at its playhead. */

import { Beliefs } from "./beliefs";
import type { Moment, Recording } from "./recording";

/** How a member's cell is drawn. */
export type Look = "alive" | "suspect" | "faulty" | "wrong" | "unknown";

export class Scene {
  readonly beliefs: Beliefs;
  now: Moment;

  constructor(readonly recording: Recording) {
    this.beliefs = new Beliefs(recording.run.members);
    this.now = recording.moment(0);
  }

  /** Moves the playhead to `at`, or as near as the recording allows. */
  seek(at: number) {
    const { recording, beliefs, now } = this;
    this.now = recording.moment(at);
    for (const { changes } of recording.between(now.at, this.now.at)) beliefs.apply(changes);
    for (const { changes } of recording.between(this.now.at, now.at).reverse())
      beliefs.undo(changes);
  }

  /** The member that the last fault struck, or 0 if it struck several. */
  get subject(): number {
    return (
      this.recording.story.latest(this.now.at, ["killed", "restarted", "stalled"])?.member ?? 0
    );
  }

  /** The automatic speed. News spreads in a fraction of a second, but timeouts take many. */
  get pace(): number {
    const { at, levels, truth } = this.now;
    const { story } = this.recording;
    const event = story.latest(at);
    const news = story.latest(at, ["suspected", "declared", "restarted"]);
    if (event && event === news && at - event.at < 600) return 0.2;
    if (at - (story.latest(at, ["released"])?.at ?? -Infinity) < 600) return 0.2;
    if (truth.stalled.length > 0) return truth.held ? 4 : 1;
    return levels.suspect > 0 && this.isDead(this.subject) ? 4 : 1;
  }

  isDead(member: number) {
    return this.now.truth.dead.includes(member);
  }

  /** What `observer` believes of `subject`. */
  belief(observer: number, subject: number): Look {
    const belief = this.beliefs.of(observer, subject);
    return belief === "faulty" ? this.verdict(subject) : belief;
  }

  /** The worst that any member believes of `subject`. */
  reputation(subject: number): Look {
    if (this.beliefs.holding("faulty", subject) > 0) return this.verdict(subject);
    return this.beliefs.holding("suspect", subject) > 0 ? "suspect" : "alive";
  }

  private verdict(subject: number): Look {
    return this.isDead(subject) || this.now.truth.degraded.includes(subject) ? "faulty" : "wrong";
  }
}
