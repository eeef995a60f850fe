/** The cluster's health: polls the node, and lays the parts out. */

import { html } from "lit";
import { ref } from "lit/directives/ref.js";

import { poll, type Answer, type Failure } from "../source";
import { cutOff, seenBy, waiting, type Session, type View } from "../view";
import { findings } from "./findings";
import { History } from "./history";
import { lanes } from "./lanes";
import { legend } from "./legend";
import { logs } from "./logs";
import { byTrouble, columnsIn, matrix } from "./matrix";
import { nodes } from "./nodes";
import type { Group, Overview } from "./overview";
import { ring } from "./ring";
import { sentence } from "./sentence";

const PAUSE_MS = 1000;

export class Health implements View {
  #stop: (() => void) | undefined;
  #failure: Failure | undefined;
  #last: { overview: Overview; at: number } | undefined;
  #history = new History();
  /** The group that is open while the address names none. */
  #first: string | undefined;
  #page: number | undefined;
  #columns = 8;
  readonly #resizes = new ResizeObserver(([stage]) => {
    if (!stage?.contentRect.width) return;
    this.#columns = columnsIn(stage.contentRect.width);
    this.session.update();
  });

  constructor(private readonly session: Session) {}

  open() {
    this.#page = undefined;
    const source = { path: "ui/overview", token: this.session.token, pauseMs: PAUSE_MS };
    this.#stop ??= poll<Overview>(source, (answer) => this.#receive(answer));
  }

  close() {
    this.#stop?.();
    this.#stop = undefined;
    // On the visitor's return it would pass for the present.
    this.#last = this.#failure = undefined;
  }

  #receive(answer: Answer<Overview> | undefined) {
    if (answer?.kind === "locked") this.session.lock(answer.message);
    else if (answer?.kind === "data") {
      const overview = answer.data;
      if (overview.cluster !== this.#last?.overview.cluster) this.#history = new History();
      this.#last = { overview, at: performance.now() };
      this.#history.add(overview, this.#last.at);
      this.#first ??= byTrouble(overview.groups)[0]?.id;
      this.#failure = undefined;
    } else {
      this.#history.interrupt();
      this.#failure = answer ?? this.#failure;
    }
    this.session.update();
  }

  status() {
    if (!this.#last) return undefined;
    const { overview, at } = this.#last;
    return seenBy(overview.node, at, 3 * PAUSE_MS);
  }

  render() {
    if (!this.#last) return waiting(this.#failure);
    const { overview, at } = this.#last;
    const wanted = new URLSearchParams(location.hash.slice(1)).get("group") ?? this.#first;
    const found = overview.groups.find(({ id }) => id === wanted);
    const group = found ?? overview.groups[0];
    const failure = this.#failure;
    return html`<div class="view health ${failure ? "stale" : ""}">
      <main>
        ${failure ? cutOff(failure, overview.node, otherPages(overview)) : sentence(overview, this.#history, at)}
        <div class="stage" ${ref(this.#measure)}>
          ${found ? "" : html`<p role="alert">This cluster has no group “${wanted?.slice(0, 20)}”.</p>`}
          ${group && this.#stage(overview, group)}
        </div>
        <aside>${findings(overview.findings)} ${nodes(overview)}</aside>
      </main>
      ${group && lanes(group, this.#history.of(group), at)}
    </div>`;
  }

  readonly #measure = (stage: Element | undefined) => {
    this.#resizes.disconnect();
    if (stage) this.#resizes.observe(stage);
  };

  #stage(overview: Overview, selected: Group) {
    const select = (id: string) => location.replace(`#group=${id}`);
    const turn = (page: number) => {
      this.#page = page;
      this.session.update();
    };
    // Without a choice of the visitor, the groups in trouble show.
    const page = this.#page ?? (location.hash === `#group=${selected.id}` ? undefined : 0);
    return html`${matrix(overview, { selected, select, columns: this.#columns, page, turn })}
      ${legend}
      <div class="group">${ring(selected)} ${logs(selected)}</div>`;
  }
}

const otherPages = ({ node, nodes }: Overview) =>
  nodes.flatMap(({ id, state, address }) =>
    id !== node && state !== "silent" && address ? [`${address}/ui`] : [],
  );
