/** What each member believes of each other, rebuilt from the engine's changes in either direction. */

/** In the order of the engine's codes. */
const BELIEFS = ["alive", "suspect", "faulty", "unknown"] as const;
export type Belief = (typeof BELIEFS)[number];

/** The four fields of a change or a packet. `Gossip.changes` and `Gossip.packets` describe them. */
export const unpack = (word: number) =>
  [word & 0xfff, (word >>> 12) & 0xfff, (word >>> 24) & 0xf, word >>> 28] as const;

export class Beliefs {
  /** The ids of the members, which start at 1. */
  readonly ids: readonly number[];
  /** Changes whenever a belief does. */
  version = 0;
  private readonly matrix: Uint8Array;
  /** For each subject, the number of members that hold each belief. */
  private readonly tallies: Int32Array;

  constructor(readonly members: number) {
    this.ids = Array.from({ length: members }, (_, nth) => nth + 1);
    this.matrix = new Uint8Array(members * members);
    this.tallies = new Int32Array((members + 1) * BELIEFS.length);
    for (const subject of this.ids) this.tally(subject, BELIEFS.indexOf("alive"), members - 1);
  }

  of(observer: number, subject: number): Belief {
    return BELIEFS[this.matrix[this.cell(observer, subject)] ?? -1] ?? "unknown";
  }

  /** The number of other members that hold `belief` about `subject`. The dead hold "unknown". */
  holding(belief: Belief, subject: number): number {
    return this.tallies[subject * BELIEFS.length + BELIEFS.indexOf(belief)] ?? 0;
  }

  /** The number of running members that know of `subject`. */
  observers(subject: number): number {
    return this.members - 1 - this.holding("unknown", subject);
  }

  total(belief: Belief, subjects = this.ids): number {
    return subjects.reduce((sum, subject) => sum + this.holding(belief, subject), 0);
  }

  apply(changes: Uint32Array) {
    for (const change of changes) this.set(...unpack(change));
  }

  undo(changes: Uint32Array) {
    for (const change of changes.toReversed()) {
      const [observer, subject, before, after] = unpack(change);
      this.set(observer, subject, after, before);
    }
  }

  private set(observer: number, subject: number, from: number, to: number) {
    this.matrix[this.cell(observer, subject)] = to;
    this.tally(subject, from, -1);
    this.tally(subject, to, 1);
    this.version++;
  }

  private tally(subject: number, code: number, change: number) {
    const index = subject * BELIEFS.length + code;
    this.tallies[index] = (this.tallies[index] ?? 0) + change;
  }

  private cell(observer: number, subject: number) {
    return (observer - 1) * this.members + subject - 1;
  }
}
