/** The ends of the logs, one row for each node. */

import { html, nothing, svg } from "lit";

import { cross, hue } from "../kit/shapes";
import type { ClusterFrame, ClusterNode, RunEvent } from "../run/types";
import { body, colour } from "./ring";

export type LogEntry = ClusterNode["log"][number];

export interface Table {
  readonly indexes: readonly number[];
  /** The width of the column of each index. */
  readonly widths: readonly number[];
  /** What a cell says, around the origin. */
  readonly label: (entry: LogEntry) => unknown;
  /** The visitor's writes, as `index.term`. */
  readonly own?: readonly string[];
  readonly hidesCommits?: boolean;
}

/** What can be wrong with an entry, the gravest first. */
const HARMS = {
  misapplied: "applied in error",
  unreadable: "lost on this disk",
  conflicting: "conflicts",
};

const COLUMNS = 12;
const ROW = 33;
const TOP = 38;
const LEFT = 36.5;

export function logs(frame: ClusterFrame, past: readonly RunEvent[]) {
  const own = past.flatMap(({ what }) =>
    what.kind === "written" ? [`${what.index}.${what.term}`] : [],
  );
  const label = ([, term]: LogEntry) => svg`<text y="4.3">${term}</text>`;
  const indexes = columns(frame);
  return html`<section class="card logs">
    <h2>Logs<small>Each square is an entry and shows its term.</small></h2>
    ${table(frame, { indexes, widths: indexes.map(() => ROW), label, own })}
  </section>`;
}

/** A band lies behind the entries of each row that the group has committed. */
export function table(frame: ClusterFrame, { indexes, widths, label, own, hidesCommits }: Table) {
  const { nodes, commit, broken } = frame;
  const edge = (nth: number) => widths.slice(0, nth).reduce((sum, width) => sum + width, LEFT);
  const middle = (nth: number) => (edge(nth) + edge(nth + 1)) / 2;
  const bottom = TOP + (nodes.length - 0.5) * ROW;
  const cell = (node: ClusterNode, index: number, nth: number) => {
    const entry = node.log.find(([own]) => own === index);
    if (!entry)
      return index <= Math.max(node.commit, node.log[0]?.[0] ?? 0)
        ? svg`<text x=${middle(nth)} y="2" class="note">…</text>`
        : svg`<circle cx=${middle(nth)} r="1.5" class="void" />`;
    const [, term, , content] = entry;
    const state =
      index <= node.commit ? "committed" : index <= node.durable ? "durable" : "volatile";
    const harm = harmOf(frame, node, entry);
    const half = (widths[nth] ?? ROW) / 2 - 3;
    return svg`<g transform="translate(${middle(nth)} 0)"><title>Entry ${index}${content === null ? "" : `: ${content}`}${harm ? ` (${HARMS[harm]})` : ""}</title>
      <g class="cell ${state} ${harm ?? ""} ${node.role === "down" ? "muted" : hue(term)} ${own?.includes(`${index}.${term}`) ? "own" : ""}" data-index=${index}>
        <rect x=${-half} y="-13.5" width=${2 * half} height="27" rx="6" />${label(entry)}
        ${harm ? svg`<g transform="translate(${half - 2} -11)">${cross(6)}</g>` : nothing}
      </g></g>`;
  };
  const band = (node: ClusterNode) => {
    const last = node.log.findLast(([, , fate]) => fate === "committed")?.[0] ?? node.commit;
    const end = edge(indexes.filter((index) => index <= last).length);
    return end > LEFT && !hidesCommits
      ? svg`<rect x=${LEFT} y=${-ROW / 2} width=${end - LEFT} height=${ROW} class="band" /><path d="M${end} ${-ROW / 2}v${ROW}" class="rule" />`
      : nothing;
  };
  const heading = (index: number, nth: number) =>
    svg`<text x=${middle(nth)} y="12" class=${broken?.entries.includes(index) ? "bad" : index === commit && !hidesCommits ? "strong" : "axis"}>${index > 9999 ? `…${index % 100}` : index}</text>
    ${nth > 0 && indexes[nth - 1] !== index - 1 ? svg`<path d="M${edge(nth)} 0V${bottom}" class="downline" />` : nothing}
    ${broken?.entries.includes(index) ? svg`<rect x=${edge(nth)} y="-3" width=${edge(nth + 1) - edge(nth)} height=${bottom + 4} rx="6" class="severed" />` : nothing}`;
  return html`<svg
    viewBox="0 0 438 ${bottom + (hidesCommits ? 0 : 24)}"
    role="img"
    aria-label=${hidesCommits ? "Log entries" : `The logs are committed up to entry ${commit}`}
  >
    ${nodes.map(
      (node, row) => svg`<g transform="translate(0 ${TOP + row * ROW})" data-log=${node.id}>
      <g transform="translate(15 0)" class=${colour(node)}>${body(node, 11)}</g>
      ${band(node)}${indexes.map((index, nth) => cell(node, index, nth))}
    </g>`,
    )}
    ${indexes.map(heading)} ${hidesCommits ? nothing : key(frame, indexes, bottom + 15)}
  </svg>`;
}

function harmOf({ broken }: ClusterFrame, { id }: ClusterNode, [index, , fate]: LogEntry) {
  const isAccused = broken?.nodes.includes(id) && broken.entries.includes(index);
  if (isAccused && broken?.invariant === "applied-another") return "misapplied";
  return fate === "conflicting" || fate === "unreadable" ? fate : undefined;
}

function key(frame: ClusterFrame, indexes: readonly number[], y: number) {
  const { nodes, broken } = frame;
  const shown = nodes.flatMap((node) =>
    node.log.filter(([index]) => indexes.includes(index)).map((it) => harmOf(frame, node, it)),
  );
  const [kind, words] =
    Object.entries(HARMS).find(([kind]) => shown.some((own) => own === kind)) ?? [];
  // Once a promise is broken, the protocol foretells nothing.
  const harm = kind === "conflicting" && !broken ? "conflicts: will be dropped" : words;
  return svg`<g transform="translate(${LEFT} ${y})">
    <rect y="-7" width="18" height="14" class="band" /><path d="M18-7v14" class="rule" />
    <text x="26" y="4" class="start strong">committed${broken ? "" : ": never lost"}</text>
    ${
      harm
        ? svg`<g transform="translate(206 0)">${kind === "misapplied" ? svg`<rect x="-7" y="-7" width="14" height="14" rx="3" class="badge" />` : cross(6)}</g><text x="218" y="4" class="start bad">${harm}</text>`
        : svg`<text x="396" y="4" class="end note">the rest: uncommitted</text>`
    }
  </g>`;
}

/**
 * Eight entries around the commit index or a violation. Four more show what matters further back:
 * the violation, a conflict, or the end of a log that lags.
 */
function columns({ nodes, commit, broken }: ClusterFrame) {
  const ends = nodes.flatMap(({ log }) => log.at(-1)?.[0] ?? []);
  const conflicts = nodes.flatMap(({ log }) => log.filter(([, , fate]) => fate === "conflicting"));
  const marked = broken?.entries.length ? broken.entries : undefined;
  const centre = marked ? Math.max(...marked) : commit || Math.max(0, ...ends);
  const last = Math.max(COLUMNS, centre + 3);
  const earlier = (marked ?? conflicts.map(([index]) => index)).map((index) => index + 2);
  const lagging = Math.max(4, Math.min(last, ...(earlier.length > 0 ? earlier : ends)));
  return Array.from({ length: COLUMNS }, (_, nth) => {
    const index = last - COLUMNS + 1 + nth;
    return nth < 4 ? Math.min(index, lagging - 3 + nth) : index;
  });
}
