/** The playhead. It moves at once, and the engine follows. */

import { Branch } from "./branch";
import { Engine } from "./engine";
import { NEVER } from "./goal";
import type { ClusterFrame, RunEvent } from "./types";

const LOOKAHEAD_MS = 10_000;
const LOOKAHEAD_SLICE_MS = 100;

export class Player {
  readonly engine = new Engine();
  branch = new Branch([]);
  /** The future that the last fork left. */
  other: Branch | null = null;
  frame: ClusterFrame | null = null;
  /** The acts of `frame`. After an act, those of `branch` are ahead until the engine answers. */
  frameActs: readonly string[] = [];
  at = 0;
  /** Set while the playhead stands at a step between two milliseconds. */
  step: number | null = null;
  group = 0;
  key: number | null = null;
  /** The engine's message, if it failed on the way to the playhead. */
  failure: unknown = null;

  #isStale = false;
  #lookaheads = 0;
  #following: Promise<void> | null = null;

  constructor(public changed: () => void) {}

  get isBusy() {
    return this.#following !== null || this.#lookaheads > 0;
  }

  get isAtEnd() {
    return this.branch.end !== null && this.at >= this.branch.end;
  }

  /** Moves the playhead. Resolves when the frame shows it. */
  seek(at: number, step: number | null = null) {
    this.at = Math.max(0, Math.min(at, NEVER));
    this.step = step;
    return this.refresh();
  }

  refresh(): Promise<void> {
    this.#isStale = true;
    return (this.#following ??= this.#follow());
  }

  /** Acts at the playhead. A future that was already played stays as the other branch. */
  act(...acts: string[]) {
    const at = this.step === null ? Math.floor(this.at) : Math.ceil(this.at);
    const fork = this.branch.fork(at, acts);
    if (
      this.branch.reached > at + LOOKAHEAD_SLICE_MS ||
      (acts.length === 0 && !this.other) ||
      fork.acts.length < this.branch.acts.length + acts.length
    )
      this.other = this.branch;
    this.branch = fork;
    return this.seek(at);
  }

  switchBranch() {
    if (this.other) [this.branch, this.other] = [this.other, this.branch];
    // The slider has the range of its branch, and must not wait for the engine.
    this.changed();
    return this.seek(this.at);
  }

  /** Goes to the neighbouring event that `matters`. The engine looks ahead for one if need be. */
  async skip(direction: 1 | -1, matters: (event: RunEvent) => boolean) {
    const [branch, from] = [this.branch, Math.floor(this.at)];
    const fits = (event: RunEvent) =>
      Math.sign(Math.ceil(event.at) - from) === direction && matters(event);
    const find = () => branch.of(this.group).events[direction > 0 ? "find" : "findLast"](fits);
    while (
      direction > 0 &&
      !find() &&
      branch.end === null &&
      branch.reached < from + LOOKAHEAD_MS
    ) {
      this.#lookaheads++;
      try {
        await this.explore(branch, branch.reached + LOOKAHEAD_SLICE_MS);
      } finally {
        this.#lookaheads--;
      }
    }
    await this.seek(Math.ceil(find()?.at ?? (direction > 0 ? branch.reached : 0)));
  }

  /** Runs a branch to `at` without moving the playhead. */
  async explore(branch: Branch, at: number, engine = this.engine) {
    for (;;) {
      // Two goals at once would pull one engine back and forth.
      if (engine === this.engine) await this.#following;
      const { frame, arrived } = await this.#slice(engine, branch, at, null);
      if (arrived) return frame;
    }
  }

  async #follow() {
    try {
      while (this.#isStale) {
        this.#isStale = false;
        const { branch } = this;
        const { frame, arrived } = await this.#slice(this.engine, branch, this.at, this.step);
        this.#receive(frame, branch, arrived);
        this.changed();
      }
      this.failure = null;
    } catch (error) {
      this.failure = error;
      this.at = Math.min(this.at, this.branch.reached);
    }
    this.#following = null;
    this.changed();
  }

  #receive(frame: ClusterFrame, branch: Branch, arrived: boolean) {
    this.#isStale ||= !arrived;
    if (arrived || !this.frame) [this.frame, this.frameActs] = [frame, branch.acts];
    if (this.#isStale) return;
    // One past the end: at the end itself, the final checks may still have to speak.
    const end = Math.floor(this.branch.end ?? NEVER) + 1;
    this.at = this.step === null ? Math.min(this.at, end) : frame.at;
  }

  async #slice(engine: Engine, branch: Branch, at: number, step: number | null) {
    const { group, key } = this;
    const known = branch.events.length;
    const answer = await engine.seek({
      at: step === null ? Math.floor(at) : NEVER,
      steps: step ?? NEVER,
      acts: branch.acts,
      group,
      key,
      known,
    });
    branch.record(answer.frame, known);
    return answer;
  }
}
