/** What stands beside the picture: the logs with their content, or the nodes' lists. */

import { html, nothing, svg } from "lit";

import { table, type LogEntry } from "../cluster/logs";
import type { ClusterFrame } from "../run/types";
import type { Page } from "./course";
import type { Scene } from "./step";
import { belief } from "./swim";

const WIDTH = 400;
const RAFT_COLUMNS = 7;
const BANK_COLUMNS = 4;
/** Of a letter in a cell. */
const LETTER = 5.9;

export function boards(page: Page, { frame, frames }: Scene) {
  if (page.lesson.id === "swim") return lists(frame);
  if (!page.known.includes("log")) return nothing;
  return page.lesson.id === "raft" ? raftLogs(page, frame) : frames.map(bankLogs);
}

function raftLogs({ known }: Page, frame: ClusterFrame) {
  const last = Math.max(RAFT_COLUMNS, ...frame.nodes.map(({ log }) => log.at(-1)?.[0] ?? 0));
  const indexes = Array.from({ length: RAFT_COLUMNS }, (_, nth) => last - RAFT_COLUMNS + 1 + nth);
  const hasTerms = known.includes("term");
  const label = ([, term, , content]: LogEntry) =>
    svg`<text y=${hasTerms ? 9 : 4} class="content">${content}</text>
    ${hasTerms ? svg`<text y="-3.5" class="small">term ${term}</text>` : nothing}`;
  const widths = indexes.map((_, nth) => (nth === 0 ? 70 : (WIDTH - 70) / (RAFT_COLUMNS - 1)));
  return html`<section class="card logs">
    <h2>${frame.nodes.length > 1 ? "Logs" : "Log"}<small>Older entries are on the left.</small></h2>
    ${table(frame, { indexes, widths, label, hidesCommits: !known.includes("committed") })}
  </section>`;
}

/** The entries from the account's first value on. The decision takes two lines. */
function bankLogs(frame: ClusterFrame, group: number) {
  const entries = frame.nodes.flatMap(({ log }) => log);
  const start = entries.find(([, , , content]) => content?.includes("="))?.[0] ?? 1;
  const last = Math.max(start + BANK_COLUMNS - 1, ...entries.map(([index]) => index));
  const indexes = Array.from({ length: last - start + 1 }, (_, nth) => start + nth);
  const lines = (content: string | null) =>
    /^(commit|finish) (.+)/.exec(content ?? "")?.slice(1) ?? [content ?? ""];
  const needs = indexes.map((index) => {
    const own = entries.filter((entry) => entry[0] === index).flatMap((entry) => lines(entry[3]));
    return Math.max(5, ...own.map(({ length }) => length)) * LETTER + 14;
  });
  const spare = (WIDTH - needs.reduce((sum, need) => sum + need)) / needs.length;
  const label = ([, , , content]: LogEntry) =>
    lines(content).map(
      (line, nth, { length }) =>
        svg`<text y=${length > 1 ? nth * 12 - 3 : 4} class=${length > 1 && nth === 0 ? "small" : "content"}>${line}</text>`,
    );
  return html`<section class="card logs" data-group=${group}>
    <h2>Group ${group} logs</h2>
    ${table(frame, { indexes, widths: needs.map((need) => need + Math.min(12, spare)), label })}
  </section>`;
}

function lists({ nodes }: ClusterFrame) {
  return html`<section class="card lists">
    <h2>Member lists<small>Each row is one node’s view.</small></h2>
    <table>
      <tr>
        <td></td>
        ${nodes.map(({ id }) => html`<th scope="col">node ${id}</th>`)}
      </tr>
      ${nodes.map(
        (row) =>
          html`<tr data-list=${row.id}>
            <th scope="row">Node ${row.id}</th>
            ${nodes.map(({ id }) => {
              const state = row.role === "down" ? "" : belief(row, id);
              return html`<td class=${state}>${state || "–"}</td>`;
            })}
          </tr>`,
      )}
    </table>
  </section>`;
}
