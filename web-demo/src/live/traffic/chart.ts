/** One figure over the last fifteen minutes. Each interval is a step, and an unknown one is a gap. */

import { html, svg } from "lit";

import { clock } from "../words";
import { latest, type Point, type Summary } from "./summary";

type Value = (point: Point) => number | null;

export interface Series {
  id: string;
  title: string;
  value: Value;
  format: (value: number) => string;
  /** A share of the value, drawn as an area. */
  part?: { name: string; value: Value };
  /** The value does not depend on how many nodes report. */
  isWhole?: true;
  isHarm?: true;
}

/** The time under the pointer, which all charts share. */
export interface Pointer {
  at: number | undefined;
  move: (at: number | undefined) => void;
}

const [WIDTH, HEIGHT] = [900, 100];

export function chart(summary: Summary, series: Series, pointer: Pointer) {
  const { points, now_ms, history_ms, interval_ms, members } = summary;
  const { id, title, value, format, part } = series;
  // A young cluster has less to show.
  const minutes = Math.ceil((now_ms - (points[0]?.at_ms ?? now_ms) + interval_ms) / 60_000);
  const span = Math.min(history_ms, minutes * 60_000);
  const peak = Math.max(0, ...points.map((point) => value(point) ?? 0));
  const x = (ms: number) => Math.max(0, WIDTH * (1 - (now_ms - ms) / span)).toFixed(1);
  const y = (own: number) => (HEIGHT * (1 - own / (peak || 1))).toFixed(1);
  const line = (isDrawn: (point: Point) => boolean) =>
    points.map((point, nth) => {
      const [own, before, from] = [value(point), points[nth - 1], point.at_ms - interval_ms];
      if (own === null || !isDrawn(point)) return "";
      const continues = before?.at_ms === from && value(before) !== null && isDrawn(before);
      return `${continues ? "V" : `M${x(from)} `}${y(own)}H${x(point.at_ms)}`;
    });
  const area = points.map((point) => {
    const own = part?.value(point);
    return own
      ? `M${x(point.at_ms - interval_ms)} ${HEIGHT}V${y(own)}H${x(point.at_ms)}V${HEIGHT}`
      : "";
  });
  const isComplete = (point: Point) => series.isWhole ?? point.nodes >= members;

  const { at } = pointer;
  const shown =
    at === undefined
      ? latest(summary)
      : points.find(({ at_ms }) => at_ms - interval_ms < at && at <= at_ms);
  const [now, ofPart] = [shown && value(shown), shown && part?.value(shown)];
  const move = ({ clientX, currentTarget }: PointerEvent) => {
    const { left, width } = (currentTarget as Element).getBoundingClientRect();
    pointer.move(now_ms - span * (1 - (clientX - left) / width));
  };
  const tone = (has: unknown) => (series.isHarm && has ? "harm" : "");
  return html`<section class="card chart" id=${id}>
    <h2>${title}</h2>
    <p class="split">
      <span
        ><strong class=${tone(now)}>${now == null ? "–" : format(now)}</strong>
        ${ofPart == null ? "" : `total, ${format(ofPart)} ${part?.name ?? ""}`}</span
      >
      <span class="small">${peak > 0 ? `peak ${format(peak)}` : ""}</span>
    </p>
    <svg
      viewBox="0 0 ${WIDTH} ${HEIGHT}"
      preserveAspectRatio="none"
      aria-hidden="true"
      class=${tone(peak)}
      @pointermove=${move}
      @pointerleave=${() => pointer.move(undefined)}
    >
      <path class="grid" d="M0 0H${WIDTH}M0 ${HEIGHT}H${WIDTH}" />
      <path class="area" d=${area.join("")} />
      <path class="line" d=${line(isComplete).join("")} />
      <path class="line partial" d=${line((point) => !isComplete(point)).join("")} />
      ${at === undefined ? "" : svg`<path class="pointer" d="M${x(at)} 0V${HEIGHT}" />`}
    </svg>
    <p class="split small">
      <span>${span / 60_000} min ago</span>
      <span>${at === undefined ? "" : clock(at)}</span>
      <span>${clock(now_ms)}</span>
    </p>
  </section>`;
}
