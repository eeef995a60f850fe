/** How far each replica's log reaches. A bar is filled where its node knows that entries are committed. */

import { html, nothing, svg } from "lit";

import { capital, count, number } from "../../kit/format";
import { replica } from "../../kit/shapes";
import { serves, type Group, type Replica } from "./overview";
import { CONDITIONS, hueOf, nameOf } from "./words";

/** The bars begin this many entries before the shortest one ends. */
const COMMON = 20;

export function logs(group: Group) {
  const known = group.replicas.flatMap(({ log }) => log ?? []);
  const first = Math.max(0, Math.min(...known.map(({ commit }) => commit)) - COMMON);
  const last = Math.max(first + 1, ...known.map((log) => log.last));
  const width = (index: number) => `${(100 * Math.max(0, index - first)) / (last - first)}%`;
  return html`<section class="card" id="logs">
    <h2>
      ${capital(nameOf(group))}
      <span class="state ${serves(group) ? "muted" : "harm"}">${CONDITIONS[group.condition]}</span>
    </h2>
    <ul>
      ${group.replicas.map((own) => row(own, width))}
    </ul>
  </section>`;
}

function row(own: Replica, width: (index: number) => string) {
  const { node, role, log, lag } = own;
  return html`<li class=${hueOf(own)}>
    <svg width="30" height="30" viewBox="-15 -15 30 30" role="img" aria-label="Node ${node}">
      ${replica(role, 12, node)}
    </svg>
    <div>
      <svg width="100%" height="10" aria-hidden="true">
        ${
          log
            ? svg`<rect class="body" width=${width(log.last)} height="10" rx="3" />
            <rect class="solid" width=${width(log.commit)} height="10" rx="3" />`
            : svg`<rect class="body down" width="100%" height="10" rx="3" />`
        }
      </svg>
      <p class="small">
        ${log ? `applied ${number(log.applied)} · committed ${number(log.commit)} · last ${number(log.last)}` : "no report"}
        ${lag ? html`· <b>${count(lag, "entry", "entries")} behind</b>` : nothing}
      </p>
    </div>
  </li>`;
}
