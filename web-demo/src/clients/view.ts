/** The clients' view: the history of one key, and the checker's verdict on it. */

import { html, nothing } from "lit";

import { Narrator } from "../cluster/narrator";
import { entrance, suggestion } from "../cluster/situation";
import { ending, isOfVisitor, latest, recent } from "../cluster/story";
import found from "../found.json";
import { capital, count } from "../kit/format";
import type { Verdict } from "../kit/view";
import { natural } from "../run/address";
import { seconds } from "../run/event-list";
import { faultCard } from "../run/fault";
import { actsUntil } from "../run/goal";
import type { Sentence } from "../run/telling";
import type { ClientHistory, ClusterFrame, RunEvent } from "../run/types";
import { RunView } from "../run/view";
import { caller, chart } from "./chart";
import { RULES, type Mutant } from "./rules";
import "./style.css";

/** From this number on, keys expire, count, or belong to transactions. */
const OTHER_KEYS = 2 ** 24;

/** A sentence has room for this many. The card of the violation lists all. */
const STATES_MAX = 3;

const value = (event: Event) => (event.target as HTMLSelectElement).value;

export default class extends RunView {
  protected override readonly name = "clients";
  readonly #narrator = new Narrator();
  /** The node that the visitor calls; 0 lets the page choose. */
  #node = 0;
  #read = "get";

  protected override async opened({ keys }: ClusterFrame) {
    const { player } = this;
    const key =
      player.key ?? natural(this.params, "key") ?? Math.max(0, keys.indexOf(player.group));
    if (key >= keys.length && key < OTHER_KEYS && player.key === null)
      throw new Error(`this run has no key ${key}`);
    if (key !== player.key) await this.#show(key);
    this.faultShown();
  }

  /** Zooms to the operations that contradict each other. */
  protected override faultShown() {
    const { frame } = this.player;
    const [first] = frame?.history ? conflicting(frame.history) : [];
    if (frame && first) this.axis.fit(first.invoked, frame.at);
  }

  override address() {
    const query = super.address();
    if (this.player.key) query.set("key", String(this.player.key));
    return query;
  }

  protected override automaticSpeed() {
    return this.params.has("mutant") || this.params.has("rule") ? 1 : 0.2;
  }

  protected override verdict(frame: ClusterFrame): Verdict {
    const answer = frame.history?.linearizable;
    if (answer === false && !frame.broken)
      return { kind: "broken", title: "Invariant violated:", detail: "not linearizable" };
    return super.verdict({ ...frame, undecided: frame.undecided || answer === null });
  }

  protected override main(frame: ClusterFrame) {
    const { branch, group, key } = this.player;
    const past = branch.of(group).events.filter(({ at }) => at <= frame.at);
    const [broken, { history }] = [this.fault(frame), frame];
    const isPlain = (key ?? 0) < OTHER_KEYS;
    const node = isPlain ? this.#node || entrance(frame)?.id : undefined;
    const call = (name: string) => () => this.act(`${name}.${node ?? 0}.${key ?? 0}`);
    const [label, act] = suggestion(frame, actsUntil(branch.acts, frame.at)) ?? [
      "Kill the leader",
      "",
    ];
    const chooseNode = (event: Event) => {
      this.#node = Number(value(event));
      this.requestUpdate();
    };
    return html`<main>
      ${this.#narrator.tell(sentence(frame, past), frame, this.isPlaying)}
      <div class="do">
        <button class="main" ?disabled=${!node} @click=${call("put")}>Put</button>
        <button ?disabled=${!node} @click=${() => call(this.#read)()}>Get</button>
        <button ?disabled=${!act} @click=${() => this.act(act)}>${label}</button>
      </div>
      <div class="stage" tabindex="0">
        ${history ? chart(history, past, this.axis, frame.at) : nothing}
      </div>
      <aside>
        ${history?.linearizable === false ? contradiction(history) : nothing}
        ${broken ? faultCard(broken) : nothing}
        <section class="card">
          <h2>Your requests</h2>
          <p>Each bar runs from a request to its response. Each put writes a new number.</p>
          <div class="row">
            <select aria-label="Node" @change=${chooseNode}>
              <option value="0">To the leader</option>
              ${frame.nodes.map(({ id }) => html`<option value=${id}>To node ${id}</option>`)}
            </select>
            <select
              aria-label="Read consistency"
              @change=${(event: Event) => (this.#read = value(event))}
            >
              <option value="get">Linearizable read</option>
              <option value="lease">Lease read</option>
              <option value="follow">Follower read</option>
            </select>
            <select
              aria-label="Key"
              ?hidden=${frame.keys.length < 2}
              @change=${(event: Event) => this.#show(Number(value(event)))}
            >
              ${frame.keys.map((_, nth) => html`<option value=${nth} .selected=${nth === key}>Key ${nth}</option>`)}
              ${isPlain ? nothing : html`<option value=${key ?? 0} selected>${capital(history?.name ?? "")}</option>`}
            </select>
          </div>
        </section>
        ${this.#rules()}
      </aside>
    </main>`;
  }

  #rules() {
    const off = this.params.get("mutant");
    const names = Object.keys(RULES) as Mutant[];
    const chosen = names.find((name) => name === (off ?? this.params.get("rule")));
    const replay = (name: Mutant | "", as: "mutant" | "rule") => {
      const view = name && as === "mutant" ? RULES[name].view : "clients";
      location.hash = name ? `${view}?${found.mutants[name]}&${as}=${name}&play` : view;
    };
    return html`<section class="card">
      <h2>
        ${off ? "This rule is off" : chosen ? "The same run with the rule on" : "Break the code"}
      </h2>
      <p>
        ${chosen ? RULES[chosen].rule : (off ?? "Switch off one of the engine’s safety rules and watch a check catch the bug.")}
      </p>
      <div class="row">
        <select
          aria-label="Rule to switch off"
          @change=${(event: Event) => replay(value(event) as Mutant, "mutant")}
        >
          <option value="">All rules are on</option>
          ${names.map((name) => html`<option value=${name} .selected=${name === off}>${RULES[name].name}</option>`)}
          ${off && !chosen ? html`<option value="" selected>${off}</option>` : nothing}
        </select>
        ${chosen ? html`<button @click=${() => replay(chosen, off ? "rule" : "mutant")}>Switch it ${off ? "on" : "off"}</button>` : nothing}
      </div>
    </section>`;
  }

  #show(key: number) {
    const { player } = this;
    player.key = key;
    player.group = player.frame?.keys[key] ?? player.group;
    return player.refresh();
  }
}

const conflicting = ({ operations }: ClientHistory) => operations.filter((it) => it.conflicts);

const contradiction = (history: ClientHistory) =>
  html`<section class="card contradiction" tabindex="0">
    <h2>Conflicting operations<small>${history.name}, in group ${history.group}</small></h2>
    <ol>
      ${conflicting(history).map(
        ({ client, words, version, invoked, returned, unexplained }) =>
          html`<li>
            <b class=${unexplained ? "harm" : ""}>${words}</b>
            <p>
              ${caller(client)}, from ${seconds(invoked)}
              ${returned === null ? "onwards" : `to ${seconds(returned)}`}${version === null ? "" : `, version ${version}`}
            </p>
          </li>`,
      )}
    </ol>
  </section>`;

function sentence(frame: ClusterFrame, past: readonly RunEvent[]): Sentence {
  const { history } = frame;
  const wrong = history?.operations.find(({ unexplained }) => unexplained);
  if (history && wrong) {
    const others = conflicting(history)
      .filter((it) => it !== wrong)
      .map(({ words }) => `“${words}”`);
    const { states } = history;
    const held =
      states.length > 0 && states.length <= STATES_MAX
        ? `When it began, ${history.name} held ${states.join(" or ")}. `
        : "";
    return [
      `No order explains “${wrong.words}”.`,
      `${held}It contradicts ${others.join(" and ") || "the earlier responses"}. A single copy of the data could not have returned this.`,
    ];
  }
  const news = ending(frame) ?? latest(recent(frame, past), isOfVisitor);
  if (news) return news;
  if (!history)
    return ["This run records no history.", "Set `judged = true` for the clients of its scenario."];
  if (history.linearizable === null)
    return [
      "The check is inconclusive.",
      "The checker reached its search limit before finding an order. This does not count as a pass.",
    ];
  return [
    "One order explains every response.",
    `The checker ordered ${count(history.checked, "operation")} as if they ran on a single copy of the key. The dots show that order.`,
  ];
}
