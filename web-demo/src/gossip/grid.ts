/** The grid of members: beliefs on a canvas, and the truth and the packets above it. */

import { html, nothing, svg } from "lit";

import { number } from "../kit/format";
import { cross } from "../kit/shapes";
import type { Controls } from "./controls";
import type { Layout } from "./layout";
import { packets, tag } from "./packets";
import type { Look, Scene } from "./scene";

/** Each belief in words: as the cell's own, and as that of others about the cell. */
const WORDS = [
  ["alive", "say alive", "considered alive"],
  ["suspect", "say suspect", "suspected"],
  ["faulty", "say faulty", "declared faulty"],
  ["wrong", "wrongly say faulty", "wrongly declared faulty"],
] as const;

/** What each member believes of `about`. If that is 0, what the others believe of each member. */
export const looksOf = (scene: Scene, about: number): Look[] =>
  scene.beliefs.ids.map((id) => {
    if (about === 0) return scene.reputation(id);
    return id === about ? "unknown" : scene.belief(id, about);
  });

export function grid(scene: Scene, layout: Layout, looks: readonly Look[], controls: Controls) {
  const { about, member } = controls;
  const click = (event: MouseEvent) => {
    const hit = layout.memberAt([event.offsetX, event.offsetY]);
    if (hit === member) controls.toggle(member);
    else if (hit) controls.select(hit);
  };
  const press = (event: KeyboardEvent) => {
    const { columns } = layout;
    const step = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -columns, ArrowDown: columns }[event.key];
    if (step) controls.select(member + step);
    else if (event.key === "Enter") controls.toggle(member);
    else return;
    event.preventDefault();
    event.stopPropagation();
  };
  return html`<div class="heading">
      <h2>
        ${about ? `Who knows about member ${about}` : "Status of each member, as seen by the others"}
      </h2>
      <p id="tally">
        ${WORDS.map(([look, own, others]) => {
          const cells = looks.filter((each) => each === look).length;
          if (cells === 0) return nothing;
          const verb = cells === 1 ? own.replace("say", "says") : own;
          return html`<span class=${look}><b>${number(cells)}</b> ${about ? verb : others}</span>`;
        })}
      </p>
    </div>
    <div class="members">
      <canvas
        tabindex="0"
        role="application"
        aria-label="Member ${member} is selected. Arrow keys select another; Enter kills or restarts it."
        @click=${click}
        @keydown=${press}
      ></canvas>
      <svg aria-hidden="true">
        ${packets(scene, layout, member, about)}${marks(scene, layout, controls)}
      </svg>
    </div>`;
}

function marks(scene: Scene, layout: Layout, { about, member }: Controls) {
  const { dead, stalled } = scene.now.truth;
  const { radius } = layout;
  const badge = Math.max(6, Math.min(8, radius));
  const place = (id: number) => `translate(${layout.centre(id).join(" ")})`;
  const corner = radius > 12 ? radius * 0.8 : 0;
  const label = (id: number, words: string, kind: string) => {
    const [x, y] = layout.centre(id);
    if (y > radius + 28) return tag(layout, x, y - radius - 17, words, kind);
    // The top row has no room above it.
    return tag(layout, x + (x > 120 ? -1 : 1) * (radius + 16 + words.length * 3.3), y, words, kind);
  };
  const isBeside = (id: number) => {
    const [[x, y], [ownX, ownY]] = [layout.centre(id), layout.centre(member)];
    return Math.abs(x - ownX) < 2 * radius + 170 && Math.abs(y - ownY) < 24;
  };
  const living = stalled.filter((id) => !scene.isDead(id));
  return svg`
    <circle class="selected" transform=${place(member)} r=${radius + 3} />
    ${living.map(
      (id) => svg`<g class="stalled" transform="${place(id)} translate(${corner} ${-corner})">
      <circle r=${badge} /><path class="cross" d="M-2 -2v4M2 -2v4" />
    </g>`,
    )}
    ${dead.map(
      (id) => svg`<g class="dead" transform=${place(id)}>
      <circle class="body down" r=${radius} />
      <g transform="translate(${corner} ${-corner})">${cross(badge)}</g>
    </g>`,
    )}
    ${about && isBeside(about) ? nothing : label(member, `member ${member}`, "")}
    ${living.slice(0, 1).map((id) => label(id, "stalled", "t2"))}
    ${scene.isDead(about) ? label(about, `${about} is dead`, "harm") : nothing}
    ${about && !scene.isDead(about) ? label(about, `${about} is running`, "") : nothing}`;
}
