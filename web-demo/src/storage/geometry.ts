/** Where things stand in the picture. It is drawn in pixels, so that its text keeps its size. */

import { svg } from "lit";

import type { StoreTable } from "../../pkg/slim/norikv_web.js";
import type { Moment } from "./moment";

export interface Band {
  readonly y: number;
  readonly height: number;
}
export interface Box extends Band {
  readonly x: number;
  readonly width: number;
}

/** The levels that this load uses. They keep their rows while they are empty. */
const USUAL_LEVELS = [0, 5, 6];

export class Geometry {
  readonly narrow: boolean;
  readonly left: number;
  readonly log: Band;
  readonly memory: Band;
  readonly heat: Band;
  readonly levels: (Band & { level: number; pitch: number })[];

  constructor(
    private readonly moment: Moment,
    readonly width: number,
    readonly height: number,
  ) {
    this.narrow = width < 600;
    const tight = this.narrow || height < 480;
    const gap = tight ? 8 : 16;
    this.left = this.narrow ? 56 : 96;
    this.log = { y: 20, height: tight ? 22 : 32 };
    this.memory = { y: tight ? 84 : 108, height: tight ? 36 : 44 };
    const heat = tight ? 28 : 44;
    this.heat = { y: height - heat - 22, height: heat };

    const { tables, job } = moment.frame;
    const used = new Set([...USUAL_LEVELS, ...tables.map(({ level }) => level), job?.level ?? 0]);
    const levels = [...used].sort((a, b) => a - b);
    const weight = (level: number) => (level === 0 ? 4 : level === levels.at(-1) ? 2.4 : 4.4);
    let y = this.memory.y + this.memory.height + gap;
    const room = this.heat.y - y - gap * levels.length - 12;
    const unit = room / levels.reduce((sum, level) => sum + weight(level), 0);
    this.levels = levels.map((level) => {
      const own = tables.filter((table) => table.level === level);
      // One lane stays free for the output of a job.
      const lanes = Math.max(0, ...own.map(({ lane }) => lane)) + 2;
      const height = unit * weight(level);
      const row = { level, y, height, pitch: Math.min(26, (height - 6) / lanes) };
      y += height + gap;
      return row;
    });
  }

  x = (rank: number) =>
    this.left + 5 + ((this.width - this.left - 10) * rank) / this.moment.keys.length;

  across = ({ y, height }: Band): Box => ({
    x: this.left,
    width: this.width - this.left,
    y,
    height,
  });

  /** The active memtable is number 0. */
  memtable(nth: number): Band {
    const pitch = (this.memory.height - 6) / Math.max(1, this.moment.frame.memtables.length);
    return { y: this.memory.y + 5 + nth * pitch, height: pitch - 4 };
  }

  table({ level, lane, from, to }: Pick<StoreTable, "level" | "lane" | "from" | "to">): Box {
    const { y = 0, height = 0, pitch = 0 } = this.levels.find((row) => row.level === level) ?? {};
    return {
      x: this.x(from) + 1,
      width: Math.max(2, this.x(to) - this.x(from) - 2),
      y: y + height - 2 - (lane + 1) * pitch,
      height: Math.max(2, pitch - 3),
    };
  }

  /** The name of a row, in the margin. */
  label(band: Band, name: string, note = "") {
    const y = band.y + band.height / 2 + (note ? -3 : 5);
    return svg`<text class="start strong name" y=${y}>${name}</text>
      <text class="start note" y=${y + 16}>${note}</text>`;
  }
}

export const rect = ({ x, y, width, height }: Box, classes: string, radius = 4) =>
  svg`<rect class=${classes} x=${x} y=${y} width=${width} height=${height} rx=${radius} />`;

export const grown = ({ x, y, width, height }: Box, by: number): Box => ({
  x: x - by,
  y: y - by,
  width: width + 2 * by,
  height: height + 2 * by,
});
