/** One store with its log on a simulated disk, to watch and to break. */

import "./style.css";

import { html, nothing } from "lit";
import { ref } from "lit/directives/ref.js";

import { reason } from "../kit/format";
import { caption } from "../kit/parts";
import { View } from "../kit/view";
import { Geometry } from "./geometry";
import { log } from "./log";
import { isOpen, type Moment } from "./moment";
import { job, path } from "./overlays";
import { Player } from "./player";
import { amplification, report } from "./reports";
import { selection } from "./selection";
import { news, routine, verdict, type Sentence } from "./sentence";
import { timeline } from "./timeline";
import { axis, heat, levels, memory } from "./tree";

/** While playing, a sentence stays long enough to be read. */
const HOLD_MS = 1500;

export default class extends View {
  #player!: Player;
  #selected = "";
  #problem = "";
  #judged = "";
  #held: { sentence: Sentence; since: number } | undefined;
  #stage: DOMRectReadOnly | undefined;
  readonly #sizes = new ResizeObserver(([entry]) => {
    this.#stage = entry?.contentRect;
    this.requestUpdate();
  });

  override connectedCallback() {
    super.connectedCallback();
    this.#selected = this.params.get("select") ?? "";
    this.#player = new Player({
      changed: () => this.requestUpdate(),
      reached: () => this.reach(),
      failed: (error) => {
        if (this.#player.frame) this.warn(error);
        else this.#problem = reason(error);
        this.requestUpdate();
      },
    });
    this.#player.open(this.params);
  }

  override disconnectedCallback() {
    super.disconnectedCallback();
    this.#player.close();
  }

  address() {
    const { seed, acts, frame } = this.#player;
    if (!frame) return this.params;
    const parts = { seed, acts, at: String(frame.now), select: this.#selected, hash: frame.hash };
    return new URLSearchParams(Object.entries(parts).filter(([, value]) => value !== ""));
  }

  press({ key }: KeyboardEvent) {
    if (key === " ") this.#player.play(!this.#player.playing);
    else if (key === "ArrowLeft") this.#player.previous();
    else if (key === "ArrowRight") this.#player.next();
    else if (key === "Escape" && this.#selected) this.#select("");
    else return false;
    return true;
  }

  protected override render() {
    const moment = this.#moment();
    if (!moment) {
      return html`<main>
        ${this.#problem ? caption("This link cannot be opened.", html`${this.#problem} <a href="#storage">Start a new run.</a>`) : caption("The store is starting.", "")}
      </main>`;
    }
    return html`<main>
        ${caption(...this.#sentence(moment))}${this.#actions(moment)}
        <div class="stage" ${ref(this.#measure)}>${this.#picture(moment)}</div>
        <aside>
          ${report(moment) ?? amplification(moment)}${selection(moment, () => this.#player.play(false))}
        </aside>
      </main>
      ${timeline(this.#player, moment.frame)}`;
  }

  protected override updated() {
    const moment = this.#moment();
    const judged = moment && verdict(moment);
    if (!judged || judged.title + judged.detail === this.#judged) return;
    this.#judged = judged.title + judged.detail;
    this.judge(judged);
  }

  #moment(): Moment | undefined {
    const { frame, keys, events } = this.#player;
    return (
      frame && {
        frame,
        keys,
        past: events.filter(({ at }) => at <= frame.now),
        selected: this.#selected,
        select: (name) => this.#select(name),
        act: (action, until) => this.#player.act(action, until),
      }
    );
  }

  /** Pauses, because a record or a table is gone within seconds. */
  #select(name: string) {
    this.#selected = name;
    this.#player.play(false);
  }

  #sentence(moment: Moment) {
    const urgent = news(moment);
    const sentence = urgent ?? routine(moment);
    const { now } = moment.frame;
    if (
      urgent ||
      !this.#player.playing ||
      !this.#held ||
      (now - this.#held.since >= HOLD_MS && sentence[0] !== this.#held.sentence[0])
    ) {
      this.#held = { sentence, since: now };
    }
    return this.#held.sentence;
  }

  #actions({ frame, keys, past, act }: Moment) {
    const isStuck = frame.status === "stalled" && frame.tables.some(({ flipped }) => flipped);
    const isDamaged = isStuck || frame.status === "refused" || frame.lost + frame.unreadable > 0;
    // Each read offers a key from another part of the range.
    const reads = past.filter(({ what }) => what.kind === "read").length;
    const offered = keys[(199 + 157 * reads) % keys.length] ?? "";
    const get = (event: SubmitEvent) => {
      event.preventDefault();
      const typed = (event.target as HTMLFormElement).querySelector("input")?.value.trim() ?? "";
      act(`get.${typed || offered}`);
    };
    return html`<form class="do" @submit=${get}>
      <input
        aria-label="Key"
        placeholder=${offered}
        maxlength="20"
        autocapitalize="none"
        spellcheck="false"
      />
      <button ?disabled=${!isOpen(frame)}>Get a key</button>
      <button
        type="button"
        class="main"
        ?disabled=${!isDamaged && !isOpen(frame)}
        @click=${() => (isDamaged ? this.#player.undo() : act("plug", "recovered"))}
      >
        ${isDamaged ? "Undo the fault" : "Pull the plug"}
      </button>
    </form>`;
  }

  #picture(moment: Moment) {
    if (!this.#stage?.width) return nothing;
    const at = new Geometry(moment, Math.max(240, this.#stage.width), this.#stage.height);
    return html`<svg
      class=${at.narrow ? "narrow" : ""}
      role="img"
      aria-label="The store’s log, memtables and levels"
    >
      ${[log, memory, levels, heat, axis, job, path].map((part) => part(moment, at))}
    </svg>`;
  }

  readonly #measure = (stage?: Element) => {
    if (stage) this.#sizes.observe(stage);
    else this.#sizes.disconnect();
  };
}
