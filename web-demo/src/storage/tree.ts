/** Memtables, levels, guards and heat, over the rank of the keys. */

import { nothing, svg } from "lit";
import { repeat } from "lit/directives/repeat.js";

import type { StoreTable } from "../../pkg/slim/norikv_web.js";
import { cross } from "../kit/shapes";
import { grown, rect, type Geometry } from "./geometry";
import { size, type Moment } from "./moment";

export function memory({ frame }: Moment, at: Geometry) {
  const box = at.across(at.memory);
  const [active] = frame.memtables;
  if (!active) {
    return svg`${at.label(box, "Memory")}${rect(box, "gone", 8)}
      <text class="bad" x=${box.x + box.width / 2} y=${box.y + box.height / 2 + 4}>lost in the power cut</text>`;
  }
  return svg`${at.label(box, "Memory", `${active.percent} %${at.narrow ? "" : " full"}`)}${rect(box, "shelf", 8)}
    ${frame.memtables.map(({ ranks }, nth) => {
      const { y, height } = at.memtable(nth);
      const whole = { x: box.x + 5, width: box.width - 10, y, height };
      return svg`${nth > 0 ? rect(whole, "waiting") : nothing}
        <path class="keys" d=${ranks.map((rank) => `M${at.x(rank + 0.5)} ${y + 3}v${height - 6}`).join("")} />`;
    })}`;
}

export function levels(moment: Moment, at: Geometry) {
  const { tables } = moment.frame;
  const ages = tables.map(({ newest }) => newest).sort((a, b) => a - b);
  return svg`${at.levels.map((row) => {
    const bytes = tables.reduce((sum, own) => sum + (own.level === row.level ? own.bytes : 0), 0);
    return [
      at.label(row, `Level ${row.level}`, bytes ? size(bytes) : "empty"),
      rect(at.across(row), "shelf", 8),
    ];
  })}
    ${guards(moment, at)}
    ${repeat(
      tables,
      ({ number }) => number,
      (own) => table(moment, at, own, ages.indexOf(own.newest) / ages.length),
    )}`;
}

function table(
  { frame, selected, select }: Moment,
  at: Geometry,
  own: StoreTable,
  newness: number,
) {
  const { x, y, width, height } = at.table(own);
  const box = { x, y: 0, width, height };
  const name = `table-${own.number}`;
  return svg`<g class="table ${frame.job?.inputs.includes(own.number) ? "input" : ""}" data-name=${name} data-level=${own.level}
      style="translate: 0 ${y}px; --shade: ${Math.round(24 + 46 * newness)}%" @click=${() => select(name)}>
    ${rect(box, "cell")}
    ${width > 30 && height > 12 ? svg`<text class="start" x=${x + 6} y=${height / 2 + 4}>${width > 84 ? "table " : ""}${own.number}</text>` : nothing}
    ${selected === name ? rect(grown(box, 2), "picked", 6) : nothing}
    ${own.flipped ? svg`<g transform="translate(${x + width - 8} 0)">${cross(7)}</g>` : nothing}
  </g>`;
}

function guards({ frame }: Moment, at: Geometry) {
  return frame.slots.slice(1).map(({ from, level }, nth) => {
    const top = at.levels.find((row) => row.level >= level)?.y ?? 0;
    return svg`<path class="guard" d="M${at.x(from)} ${top}V${at.heat.y + at.heat.height}" />
      ${nth === 0 && !at.narrow ? svg`<text class="end note" x=${at.x(from) - 5} y=${at.heat.y - 8}>guard</text>` : nothing}`;
  });
}

/** Writes rise from a line and reads hang from it, both for each key of a slot. */
export function heat({ frame: { slots }, keys }: Moment, at: Geometry) {
  const half = at.heat.height / 2;
  const line = at.heat.y + half;
  const end = (nth: number) => slots[nth + 1]?.from ?? keys.length;
  const bars = (kind: "written" | "gets") => {
    const heats = slots.map((slot, nth) => slot[kind] / Math.max(1, end(nth) - slot.from));
    const peak = Math.max(...heats) || 1;
    return slots.map(({ from }, nth) => {
      const height = Math.max(1, ((heats[nth] ?? 0) / peak) * (half - 1));
      const width = Math.max(1, at.x(end(nth)) - at.x(from) - 4);
      return rect(
        { x: at.x(from) + 2, width, y: kind === "gets" ? line + 1 : line - 1 - height, height },
        `heat ${kind}`,
        2,
      );
    });
  };
  const x = at.left - (at.narrow ? 10 : 2);
  return svg`${at.narrow ? nothing : at.label(at.heat, "Heat")}
    <text class="end hue t2" x=${x} y=${line - 4}>writes</text>${bars("written")}
    <text class="end hue t3" x=${x} y=${line + 13}>reads</text>${bars("gets")}`;
}

export function axis({ keys }: Moment, at: Geometry) {
  const words = keys.map((key) => key.replace(/-.*/, ""));
  const every = at.narrow ? 6 : 2;
  return [...new Set(words)]
    .filter((_, nth) => nth % every === 0)
    .map(
      (word) =>
        svg`<text class="start axis" x=${at.x(words.indexOf(word))} y=${at.height - 4}>${word}</text>`,
    );
}
