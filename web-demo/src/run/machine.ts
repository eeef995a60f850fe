/** The engine with a reverse gear: it goes to any moment of any fork. */

import type * as Slim from "../../pkg/slim/norikv_web.js";
import { actsUntil, leadsTo, type Goal, type Position } from "./goal";
import { Keyframes, type Keyframe } from "./keyframes";
import type { ClusterFrame } from "./types";

type Bindings = Pick<
  typeof Slim,
  "cluster_open" | "cluster_run" | "cluster_frame" | "__wbg_reset_state"
> & {
  initSync(options: { module: WebAssembly.Module }): { memory: WebAssembly.Memory };
};

const PAGE_BYTES = 65_536;

export class Machine {
  readonly #keyframes = new Keyframes();
  /** Null if the engine cannot go on from its state. */
  #position: Position | null = null;

  constructor(
    private readonly engine: Bindings,
    private readonly module: WebAssembly.Module,
    private readonly query: readonly (readonly string[])[],
  ) {
    engine.initSync({ module });
    this.#restore(undefined);
  }

  get memory() {
    return this.engine.initSync({ module: this.module }).memory;
  }

  /** Runs one slice towards `goal`. */
  seek(goal: Goal): { frame: ClusterFrame; arrived: boolean } {
    const [here, keyframe] = [this.#position, this.#keyframes.before(goal)];
    if (!here || !leadsTo(here, goal) || (keyframe && keyframe.at > here.at))
      this.#restore(keyframe);
    // A failed assertion leaves the memory in no defined state.
    this.#position = null;
    const arrived = this.engine.cluster_run(
      goal.acts.join("_"),
      goal.at,
      goal.steps,
      goal.group,
      goal.key,
    );
    const frame = JSON.parse(this.engine.cluster_frame(goal.known)) as ClusterFrame;
    if (!frame.finished) {
      this.#position = { at: frame.at, steps: frame.steps, acts: actsUntil(goal.acts, frame.at) };
      this.#keyframes.offer(this.#position, new Uint8Array(this.memory.buffer));
    }
    return { frame, arrived };
  }

  /** Uses a new instance: the allocator would forget the later pages of a memory that has grown. */
  #restore(keyframe: Keyframe | undefined) {
    this.engine.__wbg_reset_state();
    if (keyframe) {
      const { memory } = this;
      memory.grow((keyframe.memory.length - memory.buffer.byteLength) / PAGE_BYTES);
      new Uint8Array(memory.buffer).set(keyframe.memory);
    } else {
      this.engine.cluster_open(JSON.stringify(this.query));
    }
    this.#position = keyframe ?? { at: 0, steps: 0, acts: [] };
  }
}
