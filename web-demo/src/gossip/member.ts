/** The card of the selected member: its table beside the truth. */

import { html, svg } from "lit";
import { guard } from "lit/directives/guard.js";

import { number } from "../kit/format";
import type { Controls } from "./controls";
import { Layout } from "./layout";
import type { Look, Scene } from "./scene";

export function memberCard(scene: Scene, controls: Controls) {
  const { member, about } = controls;
  const choose = (event: Event) => {
    const field = event.target as HTMLInputElement;
    if (field.reportValidity()) controls.select(field.valueAsNumber);
  };
  const isValid = ({ target }: Event) => (target as HTMLButtonElement).form?.reportValidity();
  return html`<section class="card" id="member">
    ${guard([scene, scene.beliefs.version, scene.now.truth, member], () => table(scene, member))}
    <form class="row" @submit=${(event: Event) => event.preventDefault()}>
      <input
        type="number"
        aria-label="Selected member"
        required
        min="1"
        max=${scene.beliefs.members}
        .value=${String(member)}
        @change=${choose}
      />
      <button
        type="button"
        class=${scene.isDead(member) ? "" : "harm"}
        @click=${(event: Event) => isValid(event) && controls.toggle(member)}
      >
        ${scene.isDead(member) ? "Restart it" : "Kill it"}
      </button>
      <button
        type="button"
        @click=${(event: Event) => isValid(event) && controls.ask(about === member ? 0 : member)}
      >
        ${about === member ? "Show all members" : "How others see it"}
      </button>
    </form>
  </section>`;
}

function table(scene: Scene, member: number) {
  const { ids } = scene.beliefs;
  const truth = ids.map((id) => (scene.isDead(id) ? "faulty" : "alive"));
  const beliefs = ids.map((id) => (scene.isDead(member) ? "unknown" : scene.belief(member, id)));
  const wrong = beliefs.filter((belief, nth) => belief !== truth[nth]).length;
  const words = `${number(wrong)} of ${number(ids.length - 1)} entries ${wrong === 1 ? "is" : "are"} wrong`;
  return html`<h2>Member ${member}’s view <small>Click a member again to kill it.</small></h2>
    <div class="pair">
      ${dots(beliefs, scene.isDead(member) ? "None: it is dead" : words)}
      ${dots(truth, `Actual state: ${number(scene.now.truth.dead.length)} dead`)}
    </div>`;
}

/** One path for each belief. Its dots are the caps of lines without length. */
function dots(looks: readonly Look[], words: string) {
  const layout = new Layout(looks.length, 210, 96);
  const paths = new Map<Look, string>([["alive", ""]]);
  looks.forEach((look, nth) => {
    const [x, y] = layout.centre(nth + 1);
    paths.set(look, `${paths.get(look) ?? ""}M${x.toFixed(1)} ${y.toFixed(1)}h0`);
  });
  const width = (look: Look) => Math.max(layout.pitch * 0.76, look === "alive" ? 0 : 5);
  return html`<figure>
    <svg viewBox="0 0 210 96" aria-hidden="true">
      ${[...paths].map(([look, d]) => svg`<path class=${look} d=${d} stroke-width=${width(look)} />`)}
    </svg>
    <figcaption>${words}</figcaption>
  </figure>`;
}
