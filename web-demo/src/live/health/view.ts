/** The live page: polls its node, and lays the parts out. It lives as long as its document. */

import { html, LitElement } from "lit";

import { caption } from "../kit/parts";
import { logo } from "../kit/shapes";
import { findings } from "./findings";
import { History } from "./history";
import { lanes } from "./lanes";
import { logs } from "./logs";
import { byTrouble, columnsIn, matrix } from "./matrix";
import { nodes } from "./nodes";
import type { Group, Overview } from "./overview";
import { ring } from "./ring";
import { cutOff, sentence } from "./sentence";
import { ask, type Answer } from "./source";
import { unlock } from "./unlock";
import { age } from "./words";

const PAUSE_MS = 1000;

export class Live extends LitElement {
  #token = "";
  #answer: Answer | undefined;
  #last: { overview: Overview; at: number } | undefined;
  #history = new History();
  /** The group that is open while the address names none. */
  #first: string | undefined;
  #page: number | undefined;
  #columns = 8;
  #unlocked: (() => void) | undefined;

  protected override createRenderRoot() {
    return this;
  }

  protected override firstUpdated() {
    const update = () => this.requestUpdate();
    addEventListener("resize", update);
    addEventListener("hashchange", () => {
      this.#page = undefined;
      update();
    });
    // The age in the header grows while a request hangs.
    setInterval(update, PAUSE_MS);
    void this.#poll();
  }

  protected override updated() {
    const width = this.querySelector(".matrix")?.clientWidth;
    if (width && columnsIn(width) !== this.#columns) {
      this.#columns = columnsIn(width);
      this.requestUpdate();
    }
  }

  async #poll() {
    for (;;) {
      const token = this.#token;
      // Each request makes the node ask all members, so a hidden tab sends none.
      if (document.hidden) this.#history.interrupt();
      else this.#receive(await ask(token));
      if (token !== this.#token) continue;
      await new Promise<void>((resolve) => {
        if (this.#answer?.kind === "locked") this.#unlocked = resolve;
        else setTimeout(resolve, PAUSE_MS);
      });
    }
  }

  #receive(answer: Answer) {
    this.#answer = answer;
    if (answer.kind === "overview") {
      const { overview } = answer;
      if (overview.cluster !== this.#last?.overview.cluster) this.#history = new History();
      this.#last = { overview, at: performance.now() };
      this.#history.add(overview, this.#last.at);
      this.#first ??= byTrouble(overview.groups)[0]?.id;
    } else {
      this.#history.interrupt();
      if (answer.kind === "locked") this.#last = undefined;
    }
    this.requestUpdate();
  }

  protected override render() {
    const last = this.#last;
    const ago = performance.now() - (last?.at ?? 0);
    return html`<header>
        ${logo}
        ${
          last &&
          html`<span class="wide muted">Cluster <code>${last.overview.cluster}</code></span>
            <span class="state muted"
              >as node ${last.overview.node}
              ${ago < 3 * PAUSE_MS ? "sees it now" : `saw it ${age(ago)} ago`}</span
            >`
        }
      </header>
      ${this.#body()}`;
  }

  #body() {
    const answer = this.#answer;
    if (answer?.kind === "locked") {
      return unlock(this.#token && answer.message, (token) => {
        this.#token = token;
        this.#answer = { kind: "locked", message: "" };
        this.#unlocked?.();
      });
    }
    if (!answer || !this.#last) {
      return html`<main class="alone">
        ${answer ? cutOff(answer) : caption("Asking the nodes…", "")}
      </main>`;
    }
    const { overview, at } = this.#last;
    const wanted = new URLSearchParams(location.hash.slice(1)).get("group") ?? this.#first;
    const found = overview.groups.find(({ id }) => id === wanted);
    const group = found ?? overview.groups[0];
    const isFresh = answer.kind === "overview";
    return html`<div class="view ${isFresh ? "" : "stale"}">
      <main>
        ${isFresh ? sentence(overview, this.#history, at) : cutOff(answer, overview)}
        <div class="stage">
          ${found ? "" : html`<p role="alert">This cluster has no group “${wanted?.slice(0, 20)}”.</p>`}
          ${group && this.#stage(overview, group)}
        </div>
        <aside>${findings(overview.findings)} ${nodes(overview)}</aside>
      </main>
      ${group && lanes(group, this.#history.of(group), at)}
    </div>`;
  }

  #stage(overview: Overview, selected: Group) {
    const select = (id: string) => location.replace(`#group=${id}`);
    const turn = (page: number) => {
      this.#page = page;
      this.requestUpdate();
    };
    // Without a choice of the visitor, the groups in trouble show.
    const page = this.#page ?? (location.hash === `#group=${selected.id}` ? undefined : 0);
    return html`${matrix(overview, { selected, select, columns: this.#columns, page, turn })}
      <div class="group">${ring(selected)} ${logs(selected)}</div>`;
  }
}
