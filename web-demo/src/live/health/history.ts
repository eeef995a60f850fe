/** What the answers of the last two minutes said. A node keeps no past for the page. */

import type { Shape } from "../../kit/shapes";
import { replicaOn, type Group, type Overview } from "./overview";

export const WINDOW_MS = 120_000;

/** A time in which each answer showed a replica in the same role and term. */
export interface Span {
  node: number;
  role: Shape;
  term: number;
  from: number;
  to: number;
}

export interface Past {
  spans: Span[];
  /** The entries that were committed between two answers. */
  commits: { from: number; to: number; entries: number }[];
  commit?: number | undefined;
}

export class History {
  readonly #groups = new Map<string, Past>();
  /** When each node last answered. */
  readonly heard = new Map<number, number>();
  #previous: number | undefined;

  of(group: Group): Past {
    const past = this.#groups.get(group.id) ?? { spans: [], commits: [] };
    this.#groups.set(group.id, past);
    return past;
  }

  add(overview: Overview, now: number) {
    for (const { id, state } of overview.nodes) {
      if (state !== "silent" && state !== "invited") this.heard.set(id, now);
    }
    for (const group of overview.groups) extend(this.of(group), group, this.#previous ?? now, now);
    this.#previous = now;
  }

  /** Leaves the time until the next answer blank. */
  interrupt() {
    this.#previous = undefined;
  }
}

function extend(past: Past, group: Group, from: number, to: number) {
  for (const { node, role, log } of group.replicas) {
    const term = log?.term ?? 0;
    const last = past.spans.findLast((span) => span.node === node);
    if (last?.to === from && last.role === role && last.term === term) last.to = to;
    else past.spans.push({ node, role, term, from, to });
  }
  const commit = replicaOn(group, group.leader)?.log?.commit;
  if (commit !== undefined && past.commit !== undefined && commit > past.commit && to > from) {
    past.commits.push({ from, to, entries: commit - past.commit });
  }
  // The index outlasts an election, but not a gap in the answers.
  past.commit = commit ?? (to > from ? past.commit : undefined);
  past.spans = past.spans.filter((span) => span.to > to - WINDOW_MS);
  past.commits = past.commits.filter((step) => step.from > to - WINDOW_MS);
}
