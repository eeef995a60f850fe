/** The menu behind the seed: other runs, files, and the proof that seeds repeat everywhere. */

import { html, LitElement } from "lit";

import { reason } from "../kit/format";
import { Engine } from "./engine";
import { scenarioNames } from "./scenarios";
import type { SeedReport } from "./worker";

const SEEDS = 200;

class Menu extends LitElement {
  #engine: Engine | undefined;
  #reports: SeedReport[] = [];
  #failure = "";

  protected override createRenderRoot() {
    return this;
  }

  override disconnectedCallback() {
    super.disconnectedCallback();
    this.#engine?.close();
  }

  override render() {
    return html`<h2>New run</h2>
      <form class="row" @submit=${this.#start}>
        <select name="run" aria-label="Run type">
          <option value="">One group</option>
          <option value="groups">Eight groups</option>
          <option value="swarm">Random faults</option>
        </select>
        <input
          name="seed"
          aria-label="Seed"
          value="7"
          size="6"
          required
          pattern="[0-9]{1,20}"
          inputmode="numeric"
        />
        <button>Start</button>
      </form>
      <h2>Scenarios</h2>
      <ul class="scenarios">
        ${scenarioNames.map((name) => html`<li><a href="#cluster?scenario=${name}">${name}</a></li>`)}
      </ul>
      <label class="row"
        >Open a scenario or a trace, or drop it on the page
        <input type="file" @change=${this.#open}
      /></label>
      <h2>Reproducible on every platform</h2>
      <p><code>norikv sim --seeds 1..${SEEDS}</code> prints the same hashes.</p>
      <div class="row">
        <button ?disabled=${!!this.#engine} @click=${this.#runSeeds}>Run ${SEEDS} seeds here</button
        ><span class="harm">${this.#failure}</span>
      </div>
      <ol>
        ${this.#reports.map(
          ({ seed, trace_hash, violation }) =>
            html`<li>
              <a href="#cluster?run=swarm&amp;seed=${seed}&amp;at=end"
                ><code>${trace_hash}</code></a
              >
              <span class="harm">${violation}</span>
            </li>`,
        )}
      </ol>`;
  }

  #start(event: SubmitEvent) {
    event.preventDefault();
    const fields = [...new FormData(event.target as HTMLFormElement)] as string[][];
    location.hash = `cluster?${new URLSearchParams(fields.filter(([, value]) => value)).toString()}`;
  }

  #open(event: Event) {
    const input = event.target as HTMLInputElement;
    this.dispatchEvent(new CustomEvent("file", { detail: input.files?.[0], bubbles: true }));
    input.value = "";
  }

  async #runSeeds() {
    this.#engine = new Engine();
    try {
      for (let seed = 1; seed <= SEEDS; seed++) {
        this.requestUpdate();
        this.#reports.push(await this.#engine.runSeed(seed));
      }
    } catch (error) {
      this.#failure = reason(error);
    }
    this.requestUpdate();
  }
}

customElements.define("nori-menu", Menu);
