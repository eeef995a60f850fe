/** Where each member lies in a grid. */

export type Point = readonly [x: number, y: number];

export class Layout {
  readonly columns: number;
  readonly rows: number;
  /** The distance between two cells. */
  readonly pitch: number;
  private readonly left: number;
  private readonly top: number;

  constructor(
    readonly members: number,
    readonly width: number,
    readonly height: number,
  ) {
    const pitch = (columns: number) =>
      Math.min(width / columns, height / Math.ceil(members / columns));
    // A full last row is worth slightly smaller cells.
    const worth = (columns: number) => pitch(columns) * (members % columns === 0 ? 1.15 : 1);
    this.columns = 1;
    for (let columns = 2; columns <= Math.min(members, 120); columns++) {
      if (worth(columns) > worth(this.columns)) this.columns = columns;
    }
    this.rows = Math.ceil(members / this.columns);
    this.pitch = pitch(this.columns);
    this.left = (width - this.columns * this.pitch) / 2;
    this.top = (height - this.rows * this.pitch) / 2;
  }

  /** The radius of a cell. The space between cells is for the packets. */
  get radius() {
    return this.pitch * (this.pitch < 16 ? 0.34 : 0.27);
  }

  centre(member: number): Point {
    const [column, row] = [(member - 1) % this.columns, Math.floor((member - 1) / this.columns)];
    return [this.left + (column + 0.5) * this.pitch, this.top + (row + 0.5) * this.pitch];
  }

  memberAt([x, y]: Point): number | undefined {
    const column = Math.floor((x - this.left) / this.pitch);
    const member = Math.floor((y - this.top) / this.pitch) * this.columns + column + 1;
    const inside = column >= 0 && column < this.columns && member >= 1 && member <= this.members;
    return inside ? member : undefined;
  }
}
