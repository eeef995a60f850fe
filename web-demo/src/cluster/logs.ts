/** The ends of the logs, one row for each node. */

import { html, svg } from "lit";

import { hue } from "../kit/shapes";
import type { ClusterFrame, ClusterNode, RunEvent } from "../run/types";
import { body, colour } from "./ring";

const COLUMNS = 12;
const CELL = 33;
const LEFT = 53;

export function logs({ nodes }: ClusterFrame, past: readonly RunEvent[]) {
  const commit = Math.max(...nodes.map((node) => node.commit));
  const indexes = columns(nodes, commit);
  const own = past.flatMap(({ what }) =>
    what.kind === "written" ? [`${what.index}.${what.term}`] : [],
  );
  const line = LEFT + (indexes.filter((index) => index <= commit).length - 0.5) * CELL;
  const bottom = 44 + nodes.length * CELL;
  const cell = (node: ClusterNode, index: number, x: number) => {
    const term = node.log.find((entry) => entry[0] === index)?.[1];
    if (term === undefined)
      return index <= node.commit
        ? svg`<text x=${x} y="2" class="note">…</text>`
        : svg`<circle cx=${x} r="1.5" class="void" />`;
    const state =
      index <= node.commit ? "committed" : index <= node.durable ? "durable" : "volatile";
    return svg`<g class="cell ${state} ${node.role === "down" ? "muted" : hue(term)} ${own.includes(`${index}.${term}`) ? "own" : ""}" data-index=${index}>
      <rect x=${x - 13.5} y="-13.5" width="27" height="27" rx="6" /><text x=${x} y="4.3">${term}</text>
    </g>`;
  };
  return html`<section class="card logs">
    <h2>The logs<small>A square is an entry, with its term.</small></h2>
    <svg
      viewBox="0 0 438 ${bottom}"
      role="img"
      aria-label="The logs are committed up to entry ${commit}"
    >
      ${indexes.map(
        (
          index,
          nth,
        ) => svg`<text x=${LEFT + nth * CELL} y="12" class=${index === commit ? "strong" : "axis"}>${index > 9999 ? `…${index % 100}` : index}</text>
        <path d=${nth > 0 && indexes[nth - 1] !== index - 1 ? `M${LEFT + (nth - 0.5) * CELL} 0V${bottom - 20}` : ""} class="downline" />`,
      )}
      ${nodes.map(
        (node, row) => svg`<g transform="translate(0 ${38 + row * CELL})" data-log=${node.id}>
        <g transform="translate(15 0)" class=${colour(node)}>${body(node, 11)}</g>
        ${indexes.map((index, nth) => cell(node, index, LEFT + nth * CELL))}
      </g>`,
      )}
      <path d="M${line} 19V${bottom - 2}" class="rule" />
      <text x=${line - 9} y=${bottom - 5} class="end strong">
        ${line > 140 ? "committed: never lost" : ""}
      </text>
      <text x=${line + 9} y=${bottom - 5} class="start note">
        ${commit > 0 ? "not yet promised" : "no running node knows what is committed"}
      </text>
    </svg>
  </section>`;
}

/** The entries around the commit line. The end of a log that lags stays in view, for it may conflict. */
function columns(nodes: readonly ClusterNode[], commit: number) {
  const ends = nodes.flatMap(({ log }) => log.at(-1)?.[0] ?? []);
  const last = Math.max(COLUMNS, (commit || Math.max(0, ...ends)) + 3);
  const lagging = Math.max(4, Math.min(last, ...ends));
  return Array.from({ length: COLUMNS }, (_, nth) => {
    const index = last - COLUMNS + 1 + nth;
    return nth < 4 ? Math.min(index, lagging - 3 + nth) : index;
  });
}
