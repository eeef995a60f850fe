/** The footer: the playback buttons, and the whole run as lanes. */

import { html, svg } from "lit";
import { guard } from "lit/directives/guard.js";
import { live } from "lit/directives/live.js";

import type { StoreEvent, StoreFrame } from "../../pkg/slim/norikv_web.js";
import { iconButton } from "../kit/parts";
import { cross } from "../kit/shapes";
import { TICK_MS, type Player } from "./player";

/** The timeline grows by this much at a time. */
const PAGE_MS = 20_000;
const LANES = { Writes: 26, Flushes: 42, Merges: 58 };

const percent = (ms: number, span: number) => `${(100 * ms) / span}%`;

export function timeline(player: Player, frame: StoreFrame) {
  const { events, playing, wanted } = player;
  const now = wanted ?? frame.now;
  const furthest = Math.max(1, frame.now, events.at(-1)?.at ?? 0);
  const span = Math.ceil(furthest / PAGE_MS) * PAGE_MS;
  const time = `${(now / 1000).toFixed(2)} s`;
  const ticks = [1, 2, 3].filter((nth) => Math.abs(nth / 4 - now / span) * innerWidth > 60);
  const running = frame.job && { since: frame.job.since, at: frame.now };
  return html`<footer>
    <div class="bar">
      ${iconButton("Previous event", () => player.previous())}
      ${iconButton(playing ? "Pause" : "Play", () => player.play(!playing))}
      ${iconButton("Next event", () => player.next())}
      <span class="wide">A tiny store on a slow disk</span>
      <span class="gap"
        ><span class="wide">The real engine, running in this tab · seed ${player.seed} · </span
        ><code id="hash">${frame.hash}</code></span
      >
    </div>
    <div class="scrubber">
      <svg aria-hidden="true">
        ${Object.entries(LANES).map(([name, y]) => svg`<text class="start axis lane" y=${y + 9}>${name}</text><line class="grid" x2="100%" y1=${y + 5} y2=${y + 5} />`)}
        ${ticks.map((nth) => svg`<text class="axis" x="${nth * 25}%" y="14">${(span * nth) / 4000} s</text>`)}
        ${guard([events.at(-1), span], () => events.map((event) => mark(event, span)))}
        ${running && (frame.job?.inputs.length ? bar(running, span, "Merges", "muted") : bar(running, span, "Flushes", "t2"))}
        <rect
          class="future"
          x=${percent(now, span)}
          width=${percent(Math.max(0, span - now), span)}
          y="22"
          height="50"
        />
        <svg class="now" x=${percent(now, span)}>
          <path class="mark" d="M0 18V72" />
          <rect class="solid" x="-31" width="62" height="20" rx="10" />
          <text y="14">${time}</text>
        </svg>
      </svg>
      <input
        type="range"
        aria-label="Time"
        aria-valuetext=${time}
        max=${span}
        step=${TICK_MS}
        .value=${live(String(now))}
        @input=${(event: Event) => player.drag((event.target as HTMLInputElement).valueAsNumber)}
      />
    </div>
  </footer>`;
}

const bar = (
  { since, at }: Omit<StoreEvent, "what">,
  span: number,
  lane: keyof typeof LANES,
  tone: string,
) =>
  svg`<rect class="solid ${tone}" x=${percent(since, span)} width=${percent(Math.max(TICK_MS, at - since), span)} y=${LANES[lane]} height="10" rx="2" />`;

function mark(event: StoreEvent, span: number) {
  const x = percent(event.at, span);
  switch (event.what.kind) {
    case "acknowledged":
      return bar(event, span, "Writes", "good");
    case "flushed":
      return bar(event, span, "Flushes", "t2");
    case "compacted":
    case "moved":
      return bar(event, span, "Merges", "muted");
    case "failed":
      return bar(event, span, "Merges", "harm");
    case "recovered":
      return bar(event, span, "Writes", "harm outage");
    case "read":
      return svg`<svg x=${x}><path class="solid" d="M-4 18h8l-4 7z" /></svg>`;
    case "cut":
    case "flipped":
      return svg`<svg class="fault" x=${x} y="10"><path class="pole" d="M0 0V62" />${cross(8)}</svg>`;
  }
}
