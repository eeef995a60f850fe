/** Shows any moment of any step. A step and its scene change together, so words and picture agree. */

import { Branch } from "../run/branch";
import { NEVER } from "../run/goal";
import { Player } from "../run/player";
import type { ClusterFrame } from "../run/types";
import type { Page } from "./course";
import type { Scene } from "./step";

interface Moment {
  readonly page: Page;
  readonly at: number;
}

export class Projector {
  readonly player = new Player(() => undefined);
  shown: (Moment & Scene) | undefined;
  wanted: Moment | undefined;

  #run = "";
  #following: Promise<void> | undefined;

  constructor(private readonly changed: () => void) {}

  get isBusy() {
    return this.#following !== undefined;
  }

  /** Resolves when the last moment that was asked for is shown. */
  show(page: Page, at: number) {
    this.wanted = { page, at: Math.max(page.step.from, Math.min(page.step.to, at)) };
    return (this.#following ??= this.#follow().finally(() => {
      this.#following = undefined;
      this.changed();
    }));
  }

  async #follow() {
    for (let done; this.wanted && this.wanted !== done;) {
      done = this.wanted;
      this.shown = { ...done, ...(await this.#scene(done)) };
      this.changed();
    }
  }

  async #scene({ page: { step }, at }: Moment): Promise<Scene> {
    const { player } = this;
    if (step.run !== this.#run) {
      const query = new URLSearchParams(step.run);
      await player.engine.open(query);
      player.branch = new Branch(query.get("acts")?.split("_") ?? []);
      this.#run = step.run;
    }
    await player.seek(at);
    const { frame, branch, failure } = player;
    if (!frame || failure !== null) throw failure;
    const frames: ClusterFrame[] = [frame];
    for (let group = 1; group < frame.groups; group++) {
      const goal = {
        at: frame.at,
        steps: NEVER,
        acts: branch.acts,
        group,
        key: null,
        known: NEVER,
      };
      frames.push((await player.engine.seek(goal)).frame);
    }
    return { frame, frames, past: branch.events.filter((event) => event.at <= frame.at) };
  }
}
