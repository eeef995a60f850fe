/** The lessons in their order, and what the visitor knows at each step. */

import { raft } from "./raft";
import { explained, type Lesson, type Step } from "./step";
import { swim } from "./swim";
import { transfer } from "./transfer";

export interface Page {
  readonly lesson: Lesson;
  readonly step: Step;
  /** Within its lesson, from 1. */
  readonly number: number;
  /** The words that this step or an earlier one explains. */
  readonly known: readonly string[];
}

export const LESSONS = [raft, swim, transfer];

export const COURSE: readonly Page[] = LESSONS.flatMap((lesson) =>
  lesson.steps.map((step, nth) => ({ lesson, step, number: nth + 1 })),
).map((page, nth, all) => ({
  ...page,
  known: all.slice(0, nth + 1).flatMap(({ step }) => explained(step)),
}));
