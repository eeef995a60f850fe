/** The requests that each node received from its own clients in the latest interval. */

import { html } from "lit";

import { latest, type NodeTraffic, type Summary } from "./summary";
import { latency, rate } from "./words";

const COLUMNS = ["Node", "Reads/s", "Writes/s", "Errors/s", "p99"];

export const byNode = (summary: Summary) =>
  html`<section class="card" id="by-node">
    <h2>
      Traffic by node <small>client requests in the last ${summary.interval_ms / 1000} s</small>
    </h2>
    <table>
      <thead>
        <tr class="small muted">
          ${COLUMNS.map((name) => html`<th scope="col">${name}</th>`)}
        </tr>
      </thead>
      <tbody>
        ${summary.by_node.map(
          (row) =>
            html`<tr>
              <th scope="row">${row.node}</th>
              ${cells(row, summary)}
            </tr>`,
        )}
      </tbody>
    </table>
  </section>`;

function cells({ node, point }: NodeTraffic, summary: Summary) {
  if (summary.missing.includes(node)) return html`<td colspan="4" class="harm">did not report</td>`;
  if (!point || !latest(summary)) return html`<td colspan="4" class="muted">no recent data</td>`;
  const perSecond = (requests: number) => rate((1000 * requests) / summary.interval_ms);
  return html`<td>${perSecond(point.reads)}</td>
    <td>${perSecond(point.writes)}</td>
    <td class=${point.errors > 0 ? "harm" : ""}>${perSecond(point.errors)}</td>
    <td>${point.p99_us === null ? "–" : latency(point.p99_us)}</td>`;
}
