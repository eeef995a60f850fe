/** The events of the shown group as a list: to filter, and to jump in. */

import { html, nothing } from "lit";

import { count } from "../kit/format";
import { isFault, isGossip } from "./events";
import type { Player } from "./player";
import { tell } from "./telling";
import type { Happening, RunEvent } from "./types";

const among =
  (...kinds: Happening["kind"][]) =>
  ({ what }: RunEvent) =>
    kinds.includes(what.kind);

const TOPICS: Record<string, (event: RunEvent) => boolean> = {
  "All except writes": ({ what }) => what.kind !== "acknowledged",
  "Faults and actions": isFault,
  Elections: among("role", "term", "vote"),
  "Logs and disks": among("truncated", "snapshot", "begun", "removed", "restored", "disk"),
  Gossip: isGossip,
  Requests: among("acknowledged", "written", "read", "transferred", "failed"),
};
/** The list has this many events on each side of the playhead. */
const REACH = 100;

/** Rounds up, to the first millisecond whose frame shows what happened at `ms`. */
export const seconds = (ms: number) => `${(Math.ceil(ms) / 1000).toFixed(3)} s`;

export class EventList {
  #isOpen = false;
  #topic = "All except writes";
  #words = "";

  constructor(
    private readonly seek: (at: number) => void,
    private readonly redraw: () => Promise<unknown>,
  ) {}

  render(player: Player) {
    const change = (set: (value: string) => unknown) => async (event: Event) => {
      const target = event.target as HTMLInputElement;
      set(target.value);
      await this.redraw();
      target
        .closest("#events")
        ?.querySelector("[aria-current=true]")
        ?.scrollIntoView({ block: "nearest" });
    };
    const toggle = (event: ToggleEvent) =>
      change(() => (this.#isOpen = event.newState === "open"))(event);
    return html`<section id="events" class="card" popover aria-label="Events" @toggle=${toggle}>
      <div class="row">
        <select aria-label="Event type" @change=${change((topic) => (this.#topic = topic))}>
          ${Object.keys(TOPICS).map((topic) => html`<option>${topic}</option>`)}
        </select>
        <input
          type="search"
          aria-label="Filter events"
          placeholder="Filter, e.g. node 3"
          @input=${change((words) => (this.#words = words.toLowerCase()))}
        />
      </div>
      ${this.#isOpen ? this.#list(player) : nothing}
    </section>`;
  }

  #list({ branch, group, at }: Player) {
    const hasWords = (event: RunEvent) =>
      !this.#words || tell(event)[0].toLowerCase().includes(this.#words);
    const all = branch
      .of(group)
      .events.filter((event) => TOPICS[this.#topic]?.(event) && hasWords(event));
    const last = all.findLastIndex((event) => event.at <= at);
    const shown = all.slice(Math.max(0, last - REACH), last + REACH);
    const item = (event: RunEvent) =>
      html`<li>
        <button aria-current=${event === all[last]} @click=${() => this.seek(Math.ceil(event.at))}>
          <time>${seconds(event.at)}</time> ${tell(event)[0]}
        </button>
      </li>`;
    return html`<ol>
        ${shown.map(item)}
      </ol>
      <p>
        ${shown.length < all.length ? `The nearest ${shown.length} of` : ""}
        ${count(all.length, "event")} up to ${seconds(branch.reached)}
      </p>`;
  }
}
