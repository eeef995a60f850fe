/** The bar above the timeline. */

import { html } from "lit";

import { iconButton } from "../kit/parts";
import type { Player } from "./player";
import type { Scene } from "./scene";

const SPEEDS = new Map([
  [0.2, "⅕×"],
  [1, "1×"],
  [4, "4×"],
  [100, "Maximum"],
]);

export function playOrPause(player: Player) {
  if (player.playing) player.pause();
  else void player.play();
}

export const replaying = (progress = 0) =>
  `Replaying from the seed: ${Math.floor(progress * 100)} %`;

export function playback(player: Player, scene: Scene, startOver: () => void) {
  const choose = (event: Event) => {
    player.speed = Number((event.target as HTMLSelectElement).value);
  };
  return html`<div class="bar">
    ${iconButton("Previous event", () => player.previous())}
    ${iconButton(player.playing ? "Pause" : "Play", () => playOrPause(player))}
    ${iconButton("Next event", () => player.next())}
    <select aria-label="Speed" @change=${choose}>
      <option value="0">Auto: ${SPEEDS.get(scene.pace)}</option>
      ${[...SPEEDS].map(([speed, words]) => html`<option value=${speed}>${words}</option>`)}
    </select>
    <span class="gap wide">
      The real engine, running in this tab · seed ${scene.recording.run.seed} ·
      <code id="hash">${scene.now.hash}</code>
    </span>
    <button @click=${startOver}>Start over</button>
  </div>`;
}
