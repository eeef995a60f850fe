/** Every tick of a run so far. The past is drawn from here, without the engine. */

import type { GossipRun, GossipSetup, GossipTruth } from "../../pkg/slim/norikv_web.js";
import { Beliefs } from "./beliefs";
import { Story } from "./story";
import type { Tick } from "./worker";

/** A large, busy cluster reaches this before the engine's time limit. */
const BYTES_MAX = 96 << 20;

export interface Moment extends Tick {
  readonly at: number;
  readonly truth: GossipTruth;
  /** Numbers of beliefs. A verdict is wrong if its subject runs and has never stalled. */
  readonly levels: Readonly<Record<"suspect" | "faulty" | "wrong", number>>;
}

export class Recording {
  readonly story = new Story();
  last: Moment;
  private readonly moments: Moment[];
  /** The beliefs at the last moment. */
  private readonly beliefs: Beliefs;
  private bytes = 0;

  constructor(
    public run: GossipRun,
    readonly setup: GossipSetup,
  ) {
    this.beliefs = new Beliefs(run.members);
    this.last = {
      at: 0,
      hash: setup.hash,
      truth: setup.truth,
      sent: 0,
      mistakes: 0,
      violation: null,
      changes: new Uint32Array(),
      packets: new Uint32Array(),
      levels: this.levels(setup.truth),
    };
    this.moments = [this.last];
  }

  get ended() {
    return this.last.at >= this.setup.end_ms || this.bytes > BYTES_MAX || !!this.last.violation;
  }

  /** The last recorded moment that is not after `at`. */
  moment(at: number): Moment {
    return this.moments[Math.max(0, Math.floor(at / this.setup.tick_ms))] ?? this.last;
  }

  /** The moments after `from`, up to and including `to`. */
  between(from: number, to: number): Moment[] {
    const after = (at: number) => Math.max(0, Math.floor(at / this.setup.tick_ms) + 1);
    return this.moments.slice(after(from), after(to));
  }

  append(tick: Tick) {
    const before = this.last;
    const truth = tick.truth ?? before.truth;
    this.beliefs.apply(tick.changes);
    const levels = tick.truth || tick.changes.length > 0 ? this.levels(truth) : before.levels;
    this.last = { ...tick, at: before.at + this.setup.tick_ms, truth, levels };
    this.moments.push(this.last);
    this.bytes += tick.changes.byteLength + tick.packets.byteLength;
    this.story.observe(before, this.last, this.beliefs);
  }

  private levels({ dead, degraded }: GossipTruth) {
    const faulty = this.beliefs.total("faulty", [...new Set([...dead, ...degraded])]);
    return {
      suspect: this.beliefs.total("suspect"),
      faulty,
      wrong: this.beliefs.total("faulty") - faulty,
    };
  }
}
