/** Where the nodes stand: in a ring, or in two arcs during a partition. */

export interface Point {
  readonly x: number;
  readonly y: number;
}

export const VIEW_BOX = "-400 -228 800 466";
export const RADIUS = 32;

/** The clients have the id 0, and stand in the middle. */
export function place(id: number, all: readonly number[], apart: readonly number[]): Point {
  if (id === 0) return { x: 0, y: 10 };
  if (apart.length === 0) {
    const angle = (2 * Math.PI * all.indexOf(id)) / all.length;
    return { x: 204 * Math.sin(angle), y: (all.length % 2) * 12 - 182 * Math.cos(angle) };
  }
  const side = all.filter((other) => apart.includes(other) === apart.includes(id));
  const offset = (side.indexOf(id) - (side.length - 1) / 2) / Math.max(0.9, (side.length - 1) / 2);
  const x = 60 + 160 * Math.cos((offset * Math.PI) / 2);
  return { x: apart.includes(id) ? x : -x, y: 170 * offset - 8 };
}

/** The point at `share` of the way between the rims of two nodes, `aside` to the right of the line. */
export function along(from: Point, to: Point, share: number, aside = 0): Point {
  const [dx, dy, rim] = [to.x - from.x, to.y - from.y, RADIUS + 18];
  const length = Math.hypot(dx, dy) || 1;
  const way = rim + Math.max(0, length - 2 * rim) * Math.max(0, Math.min(1, share));
  return {
    x: from.x + (dx * way - dy * aside) / length,
    y: from.y + (dy * way + dx * aside) / length,
  };
}

export const heading = (from: Point, to: Point) =>
  (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI;

export const at = ({ x, y }: Point) => `translate(${x.toFixed(1)} ${y.toFixed(1)})`;
