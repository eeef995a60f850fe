/** The curves of a run, kept apart from its recording so that later runs can be compared with them. */

import { number } from "../kit/format";
import type { Point } from "./layout";
import type { Recording } from "./recording";
import type { Death } from "./story";

const SAMPLE_MS = 200;
/** Three cycles of stalls. */
const STALLS_MS = 60_000;

interface Curve {
  /** Equal for curves that the same actions caused in the same cluster. */
  readonly key: string;
  readonly label: string;
}

export interface DeathCurve extends Curve, Death {}

export interface StallCurve extends Curve {
  /** The time since the stalls began, and the wrong verdicts since then. */
  readonly points: readonly Point[];
}

function describe(recording: Recording, at: number): Curve {
  const { members, lifeguard, acts } = recording.run;
  const { loss_percent, stalled } = recording.moment(at).truth;
  const parts = [
    stalled.length > 0
      ? `${stalled.length} of ${number(members)} stalled`
      : `${number(members)} members`,
    loss_percent > 0 && `${loss_percent} % loss`,
    `Lifeguard ${lifeguard ? "on" : "off"}`,
  ];
  const label = parts.filter(Boolean).join(", ");
  return { label, key: label + JSON.stringify(acts.filter((act) => act.at < at)) };
}

/** The last few deaths up to `until`. */
export const deathCurves = (recording: Recording, until: number): DeathCurve[] =>
  recording.story.deaths
    .filter(({ at }) => at <= until)
    .slice(-8)
    .map((death) => ({ ...death, ...describe(recording, death.at) }));

/** The last stalls that began before `until`, if any did. */
export function stallCurves(recording: Recording, until: number): StallCurve[] {
  const starts = recording.story.events
    .filter(({ name, at }) => name === "stalled" && at <= until)
    .map(({ at }) => recording.moment(at))
    .filter(({ truth }) => truth.stalled.length > 0);
  return starts.slice(-1).map((start) => {
    const span = Math.min(until - start.at, STALLS_MS);
    const points = Array.from({ length: Math.ceil(span / SAMPLE_MS) + 1 }, (_, nth): Point => {
      const after = Math.min(nth * SAMPLE_MS, span);
      return [after, recording.moment(start.at + after).mistakes - start.mistakes];
    });
    return { ...describe(recording, start.at), points };
  });
}

/** The last three different curves, with the newest last. */
export const lastThree = <T extends Curve>(curves: readonly T[]): T[] =>
  curves
    .filter(({ key }, nth) => curves.findLastIndex((other) => other.key === key) === nth)
    .slice(-3);
