/** What moves through the tree: a job, and a read. */

import { nothing, svg } from "lit";

import type { StoreAnswer } from "../../pkg/slim/norikv_web.js";
import { cross } from "../kit/shapes";
import { rect, type Geometry } from "./geometry";
import { currentRead, type Moment } from "./moment";

const ANSWERS: Record<StoreAnswer, string> = {
  filtered: "filter: no",
  absent: "not here",
  found: "found",
  damaged: "bad checksum",
};

/** The inputs drain into the output, up to the key that the job reads next. */
export function job({ frame }: Moment, at: Geometry) {
  if (!frame.job) return nothing;
  const { level, next, inputs } = frame.job;
  const tables = frame.tables.filter(({ number }) => inputs.includes(number));
  const isFlush = tables.length === 0;
  const ranks = isFlush
    ? (frame.memtables.at(-1)?.ranks ?? [next])
    : tables.flatMap(({ from, to }) => [from, to - 1]);
  const [from, to] = [Math.min(...ranks), Math.max(...ranks) + 1];
  const lane =
    Math.max(-1, ...frame.tables.filter((own) => own.level === level).map((own) => own.lane)) + 1;
  const output = at.table({ level, lane, from, to });
  const sources = isFlush
    ? [{ ...at.across(at.memtable(frame.memtables.length - 1)), x: at.x(0) }]
    : tables.map((own) => at.table(own));
  const x = at.x(next);
  const begun = sources.filter((box) => box.x < x);
  const middles = [output, ...begun.filter((box) => x < box.x + box.width)].map(
    ({ y, height }) => y + height / 2,
  );
  return svg`<g class="job">
    ${begun.map((box) => rect({ ...box, width: Math.min(box.width, x - box.x) }, "drained"))}
    ${rect(output, "planned")}${rect(at.table({ level, lane, from, to: next }), "solid")}
    <path d="M${x} ${Math.min(...middles)}V${Math.max(...middles)}" />
    ${middles.map((y) => svg`<circle cx=${x} cy=${y} r=${at.narrow ? 2.5 : 4} />`)}
    ${x - output.x > 56 && output.height > 12 ? svg`<text class="start" x=${output.x + 6} y=${output.y + output.height / 2 + 4}>${isFlush ? "flush" : "merge"}</text>` : nothing}
  </g>`;
}

export function path(moment: Moment, at: Geometry) {
  const read = currentRead(moment);
  if (!read) return nothing;
  const x = at.x(read.rank + 0.5);
  const side = x > at.width - 150 ? -1 : 1;
  const stops = read.path.map(({ table, answer }, nth) => {
    const own = moment.frame.tables.find(({ number }) => number === table);
    const { y, height } = own ? at.table(own) : at.memtable(nth);
    return { answer, y: y + height / 2 };
  });
  const top = at.memory.y - 14;
  return svg`<g class="path" transform="translate(${x} 0)">
    <path class="mark" d="M0 ${top + 4}V${stops.at(-1)?.y ?? top}" />
    <path class="solid" d="M-6 ${top}h12l-6 10z" />
    <text class="strong ${side < 0 ? "end" : "start"}" x=${side * 12} y=${top + 8}>get ${read.key}</text>
    ${stops.map(({ answer, y }, nth) => {
      const width = ANSWERS[answer].length * 6 + 18;
      const middle = side * (width / 2 + 10);
      const fits = (stops[nth + 1]?.y ?? Infinity) - y >= 16;
      return svg`<g class="stop ${answer}" transform="translate(0 ${y})">
        ${answer === "damaged" ? cross(7) : svg`<circle class="dot" r="4.5" />`}
        ${fits ? svg`${rect({ x: middle - width / 2, y: -8, width, height: 16 }, "answer-box", 8)}<text x=${middle} y="4">${ANSWERS[answer]}</text>` : nothing}
      </g>`;
    })}
  </g>`;
}
