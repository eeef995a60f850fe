/** Where the engine is asked to go, and whether it can get there from where it is. */

/** Stands for "no limit" in a time or a number of steps. */
export const NEVER = 2 ** 32 - 1;

/** A calm cluster opens here: a leader stands by then. */
export const OPENS_AT_MS = 2_000;

/** A state of the engine. */
export interface Position {
  /** In virtual milliseconds. */
  readonly at: number;
  readonly steps: number;
  /** Such as `2000.kill.1`. */
  readonly acts: readonly string[];
}

/** The time or the step to stop at, all acts of the run, and what the frame shows. */
export interface Goal extends Position {
  readonly group: number;
  readonly key: number | null;
  /** The number of events that the page already has. */
  readonly known: number;
}

export const timeOf = (act: string) => parseInt(act);

export const actsUntil = (acts: readonly string[], at: number) =>
  acts.filter((act) => timeOf(act) <= at);

/** Whether running forward from `from` arrives at `goal`. */
export function leadsTo(from: Position, goal: Position): boolean {
  const later = goal.acts.slice(from.acts.length);
  return (
    from.at <= goal.at &&
    from.steps < goal.steps &&
    from.acts.every((act, nth) => act === goal.acts[nth]) &&
    later.every((act) => timeOf(act) >= from.at)
  );
}
