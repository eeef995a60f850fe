/** What the cluster view and the clients' view share: a run, its playback, and the footer. */

import { html, nothing, type TemplateResult } from "lit";
import { live } from "lit/directives/live.js";

import { count, number, reason } from "../kit/format";
import { caption, iconButton } from "../kit/parts";
import { View, type Verdict } from "../kit/view";
import * as address from "./address";
import { Axis } from "./axis";
import { EventList } from "./event-list";
import { AWAITED, isGossip, isTurningPoint } from "./events";
import { isFoundLater, seenAt } from "./fault";
import { NEVER, OPENS_AT_MS, timeOf } from "./goal";
import "./menu";
import { Player } from "./player";
import { breach } from "./promises";
import { timeline } from "./timeline";
import type { Broken, ClusterFrame, RunEvent } from "./types";

const SPEEDS = new Map([
  [0.05, "Twenty times slower"],
  [0.2, "Five times slower"],
  [1, "Real time"],
  [10, "Ten times faster"],
]);
/** A tab that was hidden or busy does not make up for the lost time. */
const FRAME_MS_MAX = 100;

/** An address with one of these is obeyed, even at a fault. The page's own addresses have a hash. */
const DIRECTIONS = ["hash", "group", "key"];

/** The player that a view has left to the view of this address, which then need not replay the run. */
let handover: { hash: string; player: Player } | undefined;

export abstract class RunView extends View {
  protected readonly player =
    handover?.hash === location.hash ? handover.player : new Player(() => undefined);
  protected readonly axis = new Axis();
  /** The query that the engine reads. */
  protected query = new URLSearchParams();
  protected isPlaying = false;

  /** 0 is automatic. */
  #speed = 0;
  #isOpen = false;
  #refusal: string | undefined;
  #awaited: (() => RunEvent | undefined) | undefined;
  #isLooping = false;
  #hasHandedOver = false;
  readonly #events = new EventList(
    (at) => this.seek(at),
    () => {
      this.requestUpdate();
      return this.updateComplete;
    },
  );
  readonly #resizes = new ResizeObserver(() => {
    this.axis.measure(this);
    this.requestUpdate();
  });

  protected abstract readonly name: Broken["view"];

  protected abstract main(frame: ClusterFrame): TemplateResult;

  protected abstract automaticSpeed(frame: ClusterFrame): number;

  /** Reads the view's own parameters, once the engine stands at the playhead. */
  protected abstract opened(frame: ClusterFrame): Promise<void> | undefined;

  /** Called when the playhead has gone to the fault. */
  protected faultShown?(): void;

  override connectedCallback() {
    super.connectedCallback();
    this.classList.add("run");
    this.player.changed = () => this.requestUpdate();
    handover = undefined;
    this.#resizes.observe(this);
    this.#open().catch((error: unknown) => {
      this.#refusal = reason(error);
      this.requestUpdate();
    });
  }

  override disconnectedCallback() {
    super.disconnectedCallback();
    this.isPlaying = false;
    this.#resizes.disconnect();
    if (!this.#hasHandedOver) this.player.engine.close();
  }

  override address() {
    return this.#isOpen
      ? address.write(this.player, this.params)
      : new URLSearchParams(this.params);
  }

  override press({ key, shiftKey }: KeyboardEvent) {
    const { frame, at } = this.player;
    const action = new Map<string, () => unknown>([
      [" ", () => this.#toggle()],
      ["ArrowLeft", () => this.#skip(-1, shiftKey)],
      ["ArrowRight", () => this.#skip(1, shiftKey)],
      [".", () => this.seek(at, (this.player.step ?? frame?.steps ?? 0) + 1)],
      ["f", () => this.act()],
      ["+", () => this.axis.zoom(0.5, at)],
      ["-", () => this.axis.zoom(2, at)],
    ]).get(key.length === 1 ? key.toLowerCase() : key);
    if (this.#isOpen) action?.();
    this.requestUpdate();
    return action !== undefined;
  }

  /** Acts at the playhead. Without an act, it only forks. */
  protected act(...acts: string[]) {
    const { frame, at, isAtEnd } = this.player;
    const checksAt = frame?.checks_at ?? Infinity;
    if (at >= checksAt + 1)
      this.warn(
        `Actions are disabled during the final checks. Rewind to before ${checksAt / 1000} s.`,
      );
    else if (isAtEnd) this.warn("The run has stopped. Rewind to make changes.");
    else void this.player.act(...acts);
    this.requestUpdate();
  }

  protected seek(at: number, step: number | null = null) {
    this.pause();
    void this.player.seek(at, step);
  }

  protected pause() {
    this.isPlaying = false;
    this.requestUpdate();
  }

  /** Whether the arrow keys stop at `event`. */
  protected matters(event: RunEvent) {
    return !isGossip(event);
  }

  /** The promise that is broken at the time of `frame`, even if a check finds that only later. */
  protected fault(frame: ClusterFrame) {
    const { broken } = this.player.branch;
    return broken && isFoundLater(broken) && frame.at >= seenAt(broken) ? broken : frame.broken;
  }

  protected override updated() {
    if (this.#isOpen && this.#meetsFault && !this.player.isBusy) void this.#showFault();
  }

  protected verdict(frame: ClusterFrame): Verdict {
    const [broken, { undecided, at }] = [this.fault(frame), frame];
    if (broken) return { kind: "broken", title: "Invariant violated:", detail: breach(broken) };
    if (undecided)
      return { kind: "undecided", title: "Inconclusive:", detail: "search limit reached" };
    const writes = this.player.branch.events.filter(
      (event) => event.at <= at && event.what.kind === "acknowledged",
    );
    return {
      kind: "kept",
      title: "No violations",
      detail: `in ${count(writes.length, "acknowledged write")}`,
    };
  }

  override render() {
    const { frame, branch, at, failure, isBusy } = this.player;
    const isLeaving = this.#meetsFault || this.#hasHandedOver;
    this.ariaBusy = String(
      this.#refusal === undefined && (!this.#isOpen || isLeaving || (isBusy && !this.isPlaying)),
    );
    if (this.#refusal !== undefined) {
      return html`<main>
        ${caption("This link cannot be opened.", html`${this.#refusal}. <a href="#cluster">Start a new cluster.</a>`)}
      </main>`;
    }
    if (!frame || !this.#isOpen) {
      return branch.reached > OPENS_AT_MS
        ? html`<main>
            ${caption("Replaying the run…", `Reached ${Math.round(branch.reached / 1000)} s.`)}
          </main>`
        : nothing;
    }
    if (failure !== null) this.warn(`The engine stopped: ${reason(failure)}`);
    this.judge(
      failure === null
        ? this.verdict(frame)
        : { kind: "broken", title: "The engine stopped", detail: "" },
    );
    this.axis.follow(at === NEVER ? branch.reached : at, this.isPlaying);
    return html`${this.main(frame)}${this.#footer(frame)}`;
  }

  #footer(frame: ClusterFrame) {
    const { player } = this;
    const value = (event: Event) => Number((event.target as HTMLInputElement).value);
    const last =
      player.branch.end === null
        ? Math.max(player.branch.reached, frame.checks_at ?? 0, ...player.branch.acts.map(timeOf))
        : player.branch.end + 1;
    return html`<footer>
      <div class="bar">
        ${iconButton("Previous event", () => this.#skip(-1))}
        ${iconButton(this.isPlaying ? "Pause" : "Play", () => this.#toggle())}
        ${iconButton("Next event", () => this.#skip(1))}
        <select
          class="quiet"
          aria-label="Speed"
          @change=${(event: Event) => (this.#speed = value(event))}
        >
          <option value="0">Auto: ${SPEEDS.get(this.automaticSpeed(frame))?.toLowerCase()}</option>
          ${[...SPEEDS].map(([speed, name]) => html`<option value=${speed}>${name}</option>`)}
        </select>
        <input
          type="range"
          aria-label="Playhead"
          max=${Math.floor(last)}
          .value=${live(String(Math.floor(player.at)))}
          @input=${(event: Event) => this.seek(value(event))}
        />
        <span class="gap"
          ><span class="roomy">The real engine, in this tab · </span
          ><button class="link" popovertarget="menu">seed ${frame.seed}</button>
          <span class="roomy">
            · step <span id="steps">${number(frame.steps)}</span> ·
            <code id="hash">${frame.hash}</code></span
          ></span
        >
        <button popovertarget="events">Events</button>
        ${
          player.branch.broken
            ? html`<button class="harm" @click=${this.#showFault}>Go to violation</button>`
            : frame.checks_at === null
              ? nothing
              : html`<button @click=${() => this.seek(NEVER)}>Go to end</button>`
        }
        ${player.other ? html`<button @click=${() => player.switchBranch()}>Other branch</button>` : nothing}
        <button class="wide" @click=${() => this.act()}>Fork from here</button>
      </div>
      ${timeline(
        player,
        this.axis,
        (at) => this.seek(at),
        () => this.requestUpdate(),
      )}
      <nori-menu id="menu" class="card" popover></nori-menu>
      ${this.#events.render(player)}
    </footer>`;
  }

  async #open() {
    const { player } = this;
    const { query, comparison } = await address.resolve(this.params);
    this.query = query;
    const isHandedOver = player.frame !== null;
    const warning = (isHandedOver ? undefined : await address.open(player, query)) ?? comparison;
    if (warning) this.warn(warning);
    const isDirected = DIRECTIONS.some((name) => this.params.has(name));
    if (isHandedOver || (this.#meetsFault && !isDirected)) await this.#showFault();
    if (this.#hasHandedOver) return;
    player.branch.isFaultShown ||= this.#meetsFault;
    if (player.frame) await this.opened(player.frame);
    const until = query.get("until");
    if (until !== null) {
      const [fits, from] = [AWAITED.get(until), player.at];
      if (!fits) throw new Error(`\`until\` must be one of ${[...AWAITED.keys()].join(", ")}`);
      this.#awaited = () =>
        player.branch
          .of(player.group)
          .events.find((event, _, all) => event.at > from && fits(event, all));
    }
    this.#isOpen = true;
    const isPlaced = ["at", "step", "paused"].some((name) => query.has(name));
    const plays = !isPlaced || until !== null || query.has("play");
    if (plays && !player.branch.isFaultShown) this.#toggle();
    this.requestUpdate();
  }

  get #meetsFault() {
    const { frame, branch } = this.player;
    return frame?.broken != null && branch.broken !== null && !branch.isFaultShown;
  }

  /** Goes to the view, the group and the time of the broken promise. */
  async #showFault() {
    const { player } = this;
    const { broken } = player.branch;
    if (!broken) return;
    player.branch.isFaultShown = true;
    this.pause();
    if (broken.view !== this.name) {
      this.#hasHandedOver = true;
      const query = address.write(player, this.params);
      for (const name of DIRECTIONS) query.delete(name);
      location.replace(`#${broken.view}?${query.toString()}`);
      handover = { hash: location.hash, player };
      return;
    }
    const group = broken.group ?? player.group;
    const key = broken.view === "clients" ? broken.key : null;
    const isLater = isFoundLater(broken);
    if (isLater || !player.frame?.broken || group !== player.group || key !== player.key) {
      [player.group, player.key] = [group, key];
      await player.seek(isLater ? Math.ceil(seenAt(broken)) : NEVER);
    }
    this.faultShown?.();
    this.requestUpdate();
  }

  #skip(direction: 1 | -1, isFar = false) {
    this.pause();
    this.player
      .skip(direction, isFar ? isTurningPoint : (event) => this.matters(event))
      .catch((error: unknown) => this.warn(error));
  }

  #toggle() {
    this.isPlaying = !this.isPlaying;
    if (!this.#isLooping) void this.#play();
    this.requestUpdate();
  }

  async #play() {
    this.#isLooping = true;
    const { player } = this;
    for (let last = performance.now(); ;) {
      const now = await new Promise<number>(requestAnimationFrame);
      if (!this.isPlaying || !player.frame) break;
      const speed = this.#speed || this.automaticSpeed(player.frame);
      const at = player.at + Math.max(0, Math.min(FRAME_MS_MAX, now - last)) * speed;
      last = now;
      // The final checks run as a whole, so playing them frame by frame would repeat them for each.
      await player.seek(at > (player.frame.checks_at ?? NEVER) ? NEVER : at);
      if (player.isAtEnd || player.failure !== null) this.pause();
      const event = this.#awaited?.();
      if (event && event.at <= player.at) {
        this.#awaited = undefined;
        this.pause();
        await player.seek(Math.ceil(event.at));
        this.reach();
      }
    }
    this.#isLooping = false;
  }
}
