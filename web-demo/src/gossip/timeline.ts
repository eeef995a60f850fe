/** Lanes that show how many beliefs of each kind were held, with the faults and the playhead. */

import { html, nothing, svg } from "lit";
import { guard } from "lit/directives/guard.js";

import { cross } from "../kit/shapes";
import type { Recording } from "./recording";
import type { Scene } from "./scene";
import type { StoryEvent } from "./story";

const LANES = [
  ["suspect", "Suspect"],
  ["faulty", "Faulty"],
  ["wrong", "Wrong"],
] as const;
const [LEFT, TOP, LANE, BOTTOM] = [62, 24, 20, 86];
const SPAN_MIN_MS = 20_000;

export function timeline({ recording, now }: Scene, width: number, seek: (at: number) => void) {
  const end = recording.last.at;
  // The axis doubles when it is full, so that the lanes stand still in between.
  const span = SPAN_MIN_MS * 2 ** Math.max(0, Math.ceil(Math.log2(end / SPAN_MIN_MS)));
  const msPerPx = span / Math.max(1, width - LEFT);
  const x = (at: number) => LEFT + at / msPerPx;
  const parts = width > 700 ? 10 : 4;
  const times = Array.from({ length: parts }, (_, nth) => (nth * span) / parts);
  const drag = (event: PointerEvent) => {
    const target = event.currentTarget as Element;
    if (event.type === "pointerdown") target.setPointerCapture(event.pointerId);
    if (!target.hasPointerCapture(event.pointerId)) return;
    seek((event.clientX - target.getBoundingClientRect().left - LEFT) * msPerPx);
  };
  const press = (event: KeyboardEvent) => {
    const { tick_ms } = recording.setup;
    const step = {
      Home: -end,
      End: end,
      PageDown: -1000,
      PageUp: 1000,
      ArrowDown: -tick_ms,
      ArrowUp: tick_ms,
    }[event.key];
    if (step === undefined) return;
    event.preventDefault();
    seek(now.at + step);
  };
  const clock = `${(now.at / 1000).toFixed(2)} s`;
  return html`<svg
    id="timeline"
    height=${BOTTOM + 16}
    tabindex="0"
    role="slider"
    aria-label="Time"
    aria-valuemin="0"
    aria-valuemax=${end}
    aria-valuenow=${now.at}
    aria-valuetext=${clock}
    @pointerdown=${drag}
    @pointermove=${drag}
    @keydown=${press}
  >
    ${times.map(
      (at) => svg`<path class="grid" d="M${x(at)} ${TOP}V${BOTTOM}" />
      <text class="axis" x=${x(at)} y=${BOTTOM + 15}>${at / 1000} s</text>`,
    )}
    ${guard([recording, Math.round(x(end)), msPerPx], () => lanes(recording, msPerPx, width))}
    <rect class="veil" x=${x(now.at)} y=${TOP} width=${x(end) - x(now.at)} height=${BOTTOM - TOP} />
    ${faults(recording, x, [x(now.at) - 30, width])}
    <path class="playhead" d="M${x(now.at)} 18V${BOTTOM}" />
    <g class="clock" transform="translate(${Math.min(x(now.at), width - 30)})">
      <rect x="-31" width="62" height="20" rx="10" />
      <text y="14">${clock}</text>
    </g>
  </svg>`;
}

function lanes(recording: Recording, msPerPx: number, width: number) {
  const length = Math.ceil(recording.last.at / msPerPx) + 1;
  const columns = Array.from({ length }, (_, px) => recording.moment(px * msPerPx).levels);
  return LANES.map(([lane, name], nth) => {
    const base = TOP + (nth + 1) * LANE;
    const levels = columns.map((column) => column[lane]);
    const most = Math.max(recording.run.members - 1, ...levels);
    // A single belief among thousands must still show.
    const height = (level: number) => level && 1.5 + ((LANE - 6) * level) / most;
    const steps = levels.map((level, px) =>
      level === levels[px - 1] ? "" : `H${LEFT + px}V${(base - height(level)).toFixed(1)}`,
    );
    return svg`<text class="axis start" y=${base - 3}>${name}</text>
      <path class="grid" d="M${LEFT} ${base}H${width}" />
      <path class="solid ${lane}" d="M${LEFT} ${base}${steps.join("")}H${LEFT + length - 1}V${base}Z" />`;
  });
}

/** A fault has words only if they end before the next fault and before each of `obstacles`. */
function faults(recording: Recording, x: (at: number) => number, obstacles: readonly number[]) {
  const marks = recording.story.events.flatMap((event) => {
    const words = describe(recording, event);
    return words ? [{ words, left: x(event.at), harm: event.name === "killed" }] : [];
  });
  return marks.map(({ words, left, harm }, nth) => {
    const ahead = obstacles.filter((each) => each > left - 60);
    const fits =
      left + 14 + words.length * 7 < Math.min(marks[nth + 1]?.left ?? Infinity, ...ahead);
    return svg`<g class="mark ${harm ? "harm" : "t2"}" transform="translate(${left} 10)">
      <line y2=${BOTTOM - 10} />${harm ? cross(8) : svg`<circle class="solid" r="4" />`}
      ${fits ? svg`<text class="start strong hue" x="13" y="4">${words}</text>` : nothing}
    </g>`;
  });
}

function describe(recording: Recording, { name, member, at }: StoryEvent): string {
  const { stalled, loss_percent } = recording.moment(at).truth;
  switch (name) {
    case "killed":
    case "restarted":
      return `You ${name} ${member}`;
    case "loss":
      return `${loss_percent} % loss`;
    case "stalled":
      return `${stalled.length} stalled`;
    case "released":
      return "Packets released";
    case "held":
    case "suspected":
    case "rumoured":
    case "declared":
    case "spread":
    case "returned":
    case "mistake":
      return "";
  }
}
