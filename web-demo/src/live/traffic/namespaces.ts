/** The namespaces of etcd's API that are closest to their quota. */

import { html } from "lit";

import { count, number } from "../../kit/format";
import { bytes } from "../words";
import type { Namespace, Summary } from "./summary";

/** As in `norikv doctor`. */
const WARNING_SHARE = 0.8;

export function namespaces({ namespaces: { count: total, fullest } }: Summary) {
  if (total === 0) return "";
  const more = total - fullest.length;
  return html`<section class="card list" id="namespaces">
    <h2>${count(total, "namespace")} <small>closest to its quota first</small></h2>
    <ul>
      ${fullest.map(row)}
      ${more > 0 ? html`<li class="small"><code>norikv namespace list</code> shows ${number(more)} more.</li>` : ""}
    </ul>
  </section>`;
}

function row(namespace: Namespace) {
  const { live_bytes, quota_bytes } = namespace;
  const details = [
    namespace.open ? `Revision ${number(namespace.revision)}` : "Importing",
    count(namespace.watchers, "watcher"),
    count(namespace.leases, "lease"),
    `led by node ${namespace.leader}`,
  ];
  return html`<li>
    <div class="split">
      <b>${namespace.name}</b>
      <span class="small ${live_bytes >= WARNING_SHARE * quota_bytes ? "harm" : "muted"}"
        >${bytes(live_bytes)} of ${bytes(quota_bytes)}</span
      >
    </div>
    <p class="small">${details.join(" · ")}</p>
  </li>`;
}
