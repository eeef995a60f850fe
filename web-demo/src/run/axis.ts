/** The stretch of virtual time that the timeline shows. */

import { svg } from "lit";

/** The width of the lanes' names. */
export const GUTTER = 62;
/** How far right the playhead goes before the lanes scroll. */
const LEAD = 0.75;

export class Axis {
  from = 0;
  span = innerWidth > 900 ? 3_000 : 1_500;
  width = 1_376;

  get to() {
    return this.from + this.span;
  }

  /** Times outside the axis lie on its edges. */
  x(at: number) {
    return GUTTER + Math.max(0, Math.min(1, (at - this.from) / this.span)) * (this.width - GUTTER);
  }

  time(x: number) {
    return this.from + ((x - GUTTER) / (this.width - GUTTER)) * this.span;
  }

  has(from: number, to = from) {
    return to >= this.from && from <= this.to;
  }

  /** Takes the width of `view`, less the footer's padding. */
  measure(view: Element) {
    this.width = Math.max(2 * GUTTER, view.clientWidth - (innerWidth > 900 ? 64 : 32));
  }

  follow(at: number, isPlaying: boolean) {
    if (!this.has(at) || (isPlaying && at > this.from + this.span * LEAD))
      this.from = Math.max(0, at - this.span * LEAD);
  }

  zoom(factor: number, around: number) {
    const span = Math.max(20, Math.min(120_000, this.span * factor));
    this.from = Math.max(0, around - ((around - this.from) * span) / this.span);
    this.span = span;
  }

  /** Shows the time from `from` to `to`, with room on both sides. */
  fit(from: number, to: number) {
    this.span = Math.max(20, Math.min(120_000, (to - from) * 1.6));
    this.from = Math.max(0, to - this.span * 0.8);
  }

  /** Lines at round times. A label gives way where `isFree` says so. */
  grid(bottom: number, isFree: (x: number) => boolean = () => true) {
    const least = (this.span * 100) / this.width;
    const step = [10, 50, 100, 500, 1_000, 5_000, 20_000].find((ms) => ms >= least) ?? 60_000;
    const times = Array.from(
      { length: this.span / step + 2 },
      (_, nth) => (Math.ceil(this.from / step) + nth) * step,
    );
    return times
      .filter((at) => this.has(at))
      .map((at) => {
        const x = this.x(at);
        return svg`<path d="M${x} 24V${bottom}" class="grid" />
        <text x=${x} y="15" class="axis">${isFree(x) && x < this.width - 20 ? `${(at / 1000).toFixed(step < 100 ? 2 : 1)} s` : ""}</text>`;
      });
  }
}
