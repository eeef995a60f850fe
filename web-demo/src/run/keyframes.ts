/** Copies of the engine's memory: dense near the playhead, and sparse elsewhere. */

import { leadsTo, type Position } from "./goal";

export interface Keyframe extends Position {
  readonly memory: Uint8Array;
}

const INTERVAL_MS = 1_000;
const NEAR = 4;
const SPARSE_INTERVAL_MS = 10_000;
const BYTES_MAX = 160e6;

export class Keyframes {
  #kept: Keyframe[] = [];

  get bytes() {
    return this.#kept.reduce((sum, { memory }) => sum + memory.length, 0);
  }

  /** The latest keyframe on the way to `goal`. */
  before(goal: Position): Keyframe | undefined {
    return this.#kept.findLast((keyframe) => leadsTo(keyframe, goal));
  }

  /** Copies `memory`, unless a keyframe lies shortly before `position`. */
  offer(position: Position, memory: Uint8Array) {
    const last = this.before({ ...position, steps: position.steps + 1 });
    if (last && position.at - last.at < INTERVAL_MS) return;
    const all = [{ ...position, memory: memory.slice() }, ...this.#kept];
    const distance = ({ at }: Keyframe) => Math.abs(at - position.at);
    const near = all.toSorted((a, b) => distance(a) - distance(b)).slice(0, NEAR);
    // Keyframes of another fork give way, or they would take the places of this one's.
    const isOwn = (it: Keyframe) => leadsTo(it, position) || leadsTo(position, it);
    const own = all.filter((it) => near.includes(it) || isOwn(it)).sort((a, b) => a.at - b.at);
    for (let interval = SPARSE_INTERVAL_MS; ; interval *= 2) {
      const bucket = (it?: Keyframe) => it && Math.floor(it.at / interval);
      this.#kept = own.filter(
        (it, nth) => near.includes(it) || bucket(it) !== bucket(own[nth - 1]),
      );
      if (this.bytes <= BYTES_MAX) return;
      if (this.#kept.length <= NEAR + 1 && !near.pop()) return;
    }
  }
}
