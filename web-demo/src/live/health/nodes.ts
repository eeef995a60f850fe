/** Each member with its share of the groups, its disk, and what gossip says of it. */

import { html } from "lit";

import { count, named, number } from "../../kit/format";
import { bytes } from "../words";
import { isAway, replicaOn, type Group, type Member, type Overview } from "./overview";
import { STATES } from "./words";

export function nodes(overview: Overview) {
  const groups = overview.groups.filter(({ id }) => id !== "map");
  const members = overview.nodes.toSorted((a, b) => Number(isAway(b)) - Number(isAway(a)));
  return html`<section class="card list" id="nodes">
    <h2>${count(members.length, "node")}</h2>
    <ul>
      ${members.map((node) => row(node, groups))}
    </ul>
  </section>`;
}

const dotted = (parts: (string | false | null)[]) => parts.filter(Boolean).join(" · ");

function row(node: Member, groups: Group[]) {
  const { id, disk, zone, role } = node;
  const held = groups.filter((group) => replicaOn(group, id)).length;
  const led = groups.filter(({ leader }) => leader === id).length;
  const gets = groups.filter(({ arriving }) => arriving.includes(id)).length;
  const gives = groups.filter(({ leaving }) => leaving.includes(id)).length;
  const beliefs = Object.entries(node.beliefs).map(
    ([state, by]) =>
      `${state} according to ${by.length > 4 ? count(by.length, "node") : named("node", by)}`,
  );
  return html`<li>
    <div class="split">
      <span class=${isAway(node) ? "harm" : ""}><b>Node ${id}</b> ${STATES[node.state]}</span>
      <span class="small muted"
        >${dotted([role !== "active" && role, zone && `zone ${zone}`, node.address])}</span
      >
    </div>
    <p class="small">
      ${dotted([
        `Leads ${number(led)} of ${count(held, "group")}`,
        gets > 0 && `${count(gets, "replica")} moving in`,
        gives > 0 && `${count(gives, "replica")} moving out`,
        beliefs.length > 0 && `gossip: ${beliefs.join("; ")}`,
      ])}
    </p>
    ${
      disk &&
      html`<p class="small split">
        Disk: ${node.stored_bytes ? `${bytes(node.stored_bytes)} used by replicas ·` : ""}
        ${bytes(disk.free_bytes)} of ${bytes(disk.total_bytes)} free
        <svg width="64" height="6" aria-hidden="true">
          <rect class="track" width="100%" height="6" rx="3" />
          <rect
            class="solid"
            width="${100 - (100 * disk.free_bytes) / Math.max(1, disk.total_bytes)}%"
            height="6"
            rx="3"
          />
        </svg>
      </p>`
    }
  </li>`;
}
