/** Records what the engine does during a lesson step and after it. */

import assert from "node:assert/strict";

import type { Clip } from "../../src/lessons/step";
import type { ClusterFrame } from "../../src/run/types";
import { open } from "../../tools/engine";

/** A frame of group 0. */
export interface Frame extends ClusterFrame {
  /** Group 1 at the same time, if the run has one. */
  readonly other: ClusterFrame;
}

export interface Evidence {
  readonly start: Frame;
  readonly end: Frame;
  /** The whole step. */
  readonly during: readonly Frame[];
  /** The step without its first frame, which precedes the step's actions. */
  readonly acted: readonly Frame[];
  /** From the step's end until `last`. */
  readonly after: readonly Frame[];
  /** `during` and `after`. */
  readonly onwards: readonly Frame[];
  readonly last: Frame;
}

/** Marks a definition or a motivation, which a run cannot demonstrate. */
export const BACKGROUND = Symbol();

interface Claim {
  /** One check per sentence, in order, keyed by a fragment of the sentence. */
  readonly says: Record<string, ((seen: Evidence) => void) | typeof BACKGROUND>;
  /** The expected status line at the step's end. */
  readonly fact: (frame: Frame) => string;
  /** Whether `fact` describes every frame of the step. */
  readonly hasFactThroughout?: true;
}

export type Claims = Partial<Record<string, Claim>>;

/** Longer than a request's timeout, so a pending write is resolved by then. */
const AFTER_MS = 3_000;
/** Shorter than the minimum network delay, so every message is seen. */
const STRIDE_MS = 20;
/** Shorter steps are recorded at every position of the playhead. */
const LONG_STEP_MS = 1_000;

export function record({ run, from, to }: Clip): Evidence {
  const { frameAt } = open(run);
  const capture = (at: number): Frame => {
    const frame = frameAt(at);
    return { ...frame, other: frame.groups > 1 ? frameAt(at, undefined, null, 1) : frame };
  };
  const span = (first: number, until: number, stride: number) =>
    Array.from({ length: Math.ceil((until - first) / stride) }, (_, nth) =>
      capture(first + nth * stride),
    );
  const leading = span(from, to, to - from < LONG_STEP_MS ? 1 : STRIDE_MS);
  const end = capture(to);
  const following = span(to, to + AFTER_MS, STRIDE_MS);
  const last = capture(to + AFTER_MS);
  const [during, after] = [
    [...leading, end],
    [...following, last],
  ];
  const [start = end, ...acted] = during;
  return { start, end, during, acted, after, onwards: [...leading, ...after], last };
}

/** Asserts that `read` returns `expected` for every frame. */
export function always<T>(frames: readonly Frame[], read: (frame: Frame) => T, expected: T) {
  assert.ok(frames.length > 0, "no frame to check");
  for (const frame of frames) assert.deepEqual([frame.at, read(frame)], [frame.at, expected]);
}

/** The first frame for which `holds`. There must be one. */
export function when(frames: readonly Frame[], holds: (frame: Frame) => unknown) {
  const frame = frames.find(holds);
  assert.ok(frame, `never true: ${String(holds)}`);
  return frame;
}

/** The values that `read` goes through, without consecutive repeats. */
export const sequence = (frames: readonly Frame[], read: (frame: Frame) => unknown) =>
  frames.map(read).filter((value, nth, all) => nth === 0 || value !== all[nth - 1]);
