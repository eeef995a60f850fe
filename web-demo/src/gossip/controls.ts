/** What the visitor can do: the two buttons beside the sentence, and the sliders. */

import { html } from "lit";
import { live } from "lit/directives/live.js";

import type { GossipActKind, GossipRun } from "../../pkg/slim/norikv_web.js";
import { number } from "../kit/format";
import { membersMax } from "./address";
import type { Scene } from "./scene";

const SIZES = [10, 20, 50, 100, 200, 500, 1000, 1500, 2000];
/** A run that is repeated has its first action no later than this. */
const PRELUDE_MS = 1000;

export interface Controls {
  /** The selected member. */
  readonly member: number;
  /** The member that the grid is about, or 0 for all. */
  readonly about: number;
  /** The positions of sliders that the run has not taken up yet, by name. */
  readonly drafts: ReadonlyMap<string, number>;
  draft(name: string, position: number): void;
  /** Drops a draft once the engine has caught up. */
  settle(name: string): void;
  select(member: number): void;
  ask(about: number): void;
  /** Kills a member, or restarts a dead one. */
  toggle(member: number): void;
  act(kind: GossipActKind, value: number): void;
  start(run: GossipRun): void;
}

/** The same actions under other settings, without those that no longer fit. */
function repeated({ recording }: Scene, settings: Partial<GossipRun>): GossipRun {
  const run = { ...recording.run, ...settings };
  const skipped = Math.max(0, (run.acts[0]?.at ?? 0) - PRELUDE_MS);
  const limits: Record<GossipActKind, number> = {
    kill: run.members,
    restart: run.members,
    stall: run.members / 2,
    loss: Infinity,
  };
  const acts = run.acts.filter(({ kind, value }) => value <= limits[kind]);
  return { ...run, acts: acts.map((act) => ({ ...act, at: act.at - skipped })) };
}

export function buttons(scene: Scene, controls: Controls) {
  const { run, setup } = scene.recording;
  if (scene.now.truth.stalled.length > 0) {
    const flip = () => controls.start(repeated(scene, { lifeguard: !run.lifeguard }));
    return html`<button class="main" @click=${flip}>
        Rerun ${run.lifeguard ? "without" : "with"} Lifeguard
      </button>
      <button @click=${() => controls.act("stall", 0)}>End the stalls</button>`;
  }
  const living = scene.beliefs.ids.filter((id) => id !== controls.member && !scene.isDead(id));
  const victim = living[Math.floor(living.length * 0.465)];
  const stalled = Math.min(10, setup.stalled_max);
  return html`<button
      class="main"
      ?disabled=${!victim}
      @click=${() => controls.act("kill", victim ?? 0)}
    >
      Kill a member
    </button>
    <button @click=${() => controls.act("stall", stalled)}>Stall ${stalled} members</button>`;
}

export function sliders(scene: Scene, controls: Controls) {
  const { run, setup } = scene.recording;
  const { loss_percent, stalled } = scene.now.truth;
  const sizes = [...new Set([...SIZES.filter((size) => size <= membersMax()), run.members])];
  sizes.sort((a, b) => a - b);
  const size = (position: number) => sizes[position] ?? run.members;
  const slider = (
    name: string,
    current: number,
    max: number,
    words: (position: number) => string,
    set: (position: number) => void,
  ) => {
    const position = controls.drafts.get(name) ?? current;
    const read = (event: Event) => (event.target as HTMLInputElement).valueAsNumber;
    const change = (event: Event) => {
      set(read(event));
      controls.settle(name);
    };
    return html`<label
      >${name} <b>${words(position)}</b>
      <input
        type="range"
        aria-label=${name}
        aria-valuetext=${words(position)}
        max=${max}
        .value=${live(String(position))}
        @input=${(event: Event) => controls.draft(name, read(event))}
        @change=${change}
        @blur=${() => controls.settle(name)}
      />
    </label>`;
  };
  const resize = (position: number) => controls.start(repeated(scene, { members: size(position) }));
  const flip = () => controls.start(repeated(scene, { lifeguard: !run.lifeguard }));
  return html`<div class="sliders">
    ${slider("Members", sizes.indexOf(run.members), sizes.length - 1, (nth) => number(size(nth)), resize)}
    ${slider(
      "Packet loss",
      loss_percent,
      setup.loss_percent_max,
      (loss) => `${loss} %`,
      (loss) => controls.act("loss", loss),
    )}
    ${slider("Stalled", stalled.length, setup.stalled_max, number, (many) => controls.act("stall", many))}
    <button role="switch" aria-checked=${run.lifeguard} @click=${flip}>Lifeguard</button>
  </div>`;
}
