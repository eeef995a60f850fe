/** The end of the log: one cell for each record, and the durable mark. */

import { nothing, svg } from "lit";
import { repeat } from "lit/directives/repeat.js";

import type { StoreRecord } from "../../pkg/slim/norikv_web.js";
import { cross } from "../kit/shapes";
import { grown, rect, type Box, type Geometry } from "./geometry";
import type { Moment } from "./moment";

export function log(moment: Moment, at: Geometry) {
  const all = moment.frame.records;
  const cells = at.narrow ? 22 : 40;
  const pitch = (at.width - at.left) / cells;
  // The mark stands still, and the records pass it at each sync.
  const promised = all.findLastIndex(({ stage }) => stage !== "written" && stage !== "dropped") + 1;
  const first = Math.max(0, Math.max(promised + 7, all.length) - cells);
  const records = all.slice(first);
  const x = (nth: number) => at.left + nth * pitch;
  const mark = x(Math.max(0, promised - first));
  const flushed = x(records.findLastIndex(({ stage }) => stage === "flushed") + 1);
  const { y, height } = at.log;
  const under = y + height + 18;
  const box = { x: 2, y, width: pitch - 4, height };
  return svg`${at.label(at.log, "Log", at.narrow ? "" : "by time")}
    ${Array.from({ length: cells - records.length }, (_, nth) => svg`<circle class="free" r="1.5" cx=${x(cells - nth - 0.5)} cy=${y + height / 2} />`)}
    ${repeat(
      records,
      ({ number }) => number,
      (record, nth) => cell(moment, record, box, x(nth)),
    )}
    <path class="mark" d="M${mark} ${y - 6}V${under + 4}" />
    <text class="strong" x=${mark} y=${y - 11}>last sync</text>
    ${flushed - at.left > 80 && mark - at.left > 280 ? svg`<text class="start note" x=${at.left + 2} y=${under}>flushed to tables</text>` : nothing}
    <text class="end strong" x=${mark - 8} y=${under}>synced and acknowledged</text>
    <text class="start note" x=${mark + 8} y=${under}>not synced</text>`;
}

function cell(
  { selected, select }: Moment,
  { number, stage, harm }: StoreRecord,
  box: Box,
  x: number,
) {
  const name = `record-${number}`;
  return svg`<g class="record ${stage} ${harm ?? ""}" data-name=${name}
      style="translate: ${x}px" @click=${() => select(name)}>
    ${rect(box, "cell", 3)}
    ${harm === "torn" ? rect({ ...box, width: box.width / 2 }, "badge", 2) : nothing}
    ${selected === name ? rect(grown(box, 3), "picked", 5) : nothing}
    ${harm === "torn" || harm === "flipped" || stage === "lost" ? svg`<g transform="translate(${box.x + box.width / 2} ${box.y})">${cross(Math.min(7, box.width * 0.75))}</g>` : nothing}
  </g>`;
}
