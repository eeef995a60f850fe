/** A row for each node and a column for each group. The groups in trouble come first. */

import { html, nothing, svg } from "lit";
import { repeat } from "lit/directives/repeat.js";

import { capital, count } from "../../kit/format";
import { cross, replica } from "../../kit/shapes";
import {
  isAway,
  isMoving,
  replicaOn,
  serves,
  type Group,
  type Member,
  type Overview,
} from "./overview";
import { CONDITIONS, hueOf, nameOf } from "./words";

export interface Choice {
  selected: Group;
  select: (id: string) => void;
  /** The number of columns that fit. */
  columns: number;
  /** The page that the visitor has turned to. By default it is that of the selected group. */
  page: number | undefined;
  turn: (page: number) => void;
}

const ROW = 44;
const HEAD = 28;
const ORDER = Object.keys(CONDITIONS);
const SHORT = new Intl.NumberFormat("en", { notation: "compact" });

/** Lag does not count: it changes with each answer, and the columns would never stand still. */
const rank = (group: Group) => 2 * ORDER.indexOf(group.condition) - Number(isMoving(group));

export const byTrouble = (groups: Group[]) => groups.toSorted((a, b) => rank(a) - rank(b));

export const columnsIn = (width: number) =>
  Math.max(1, Math.floor((width - 68) / (width < 500 ? 32 : 36)));

export function matrix({ nodes, groups }: Overview, choice: Choice) {
  const pages = Math.ceil(groups.length / choice.columns);
  const own = Math.floor(byTrouble(groups).indexOf(choice.selected) / choice.columns);
  const page = Math.min(choice.page ?? own, pages - 1);
  const shown = byTrouble(groups).slice(page * choice.columns, (page + 1) * choice.columns);
  return html`<section aria-label="Groups">
    <div class="matrix">
      <svg width="68" height=${HEAD + nodes.length * ROW} aria-hidden="true">
        <text class="axis start" y="20">Group</text>
        ${nodes.map(label)}
      </svg>
      ${repeat(
        shown,
        ({ id }) => id,
        (group) => column(group, nodes, choice),
      )}
    </div>
    <div class="row muted">
      <span id="tally">${tally(groups)}</span>
      ${pages > 1 ? pager(groups, page, pages, choice) : nothing}
    </div>
  </section>`;
}

const middle = (row: number) => HEAD + (row + 0.5) * ROW;

const label = (node: Member, row: number) =>
  svg`<g transform="translate(0 ${middle(row)})">
    <text class="start ${isAway(node) ? "bad" : "strong"}" y="4">Node ${node.id}</text>
    ${isAway(node) ? svg`<g transform="translate(58 0)">${cross(7)}</g>` : nothing}
  </g>`;

function column(group: Group, nodes: Member[], { selected, select }: Choice) {
  const log = replicaOn(group, group.leader)?.log;
  const leader = log ? `; node ${group.leader ?? ""} is the leader in term ${log.term}` : "";
  const name = `${capital(nameOf(group))}: ${CONDITIONS[group.condition]}${leader}`;
  return html`<button
    title=${name}
    aria-pressed=${group === selected}
    @click=${() => select(group.id)}
  >
    <svg width="100%" height=${HEAD + nodes.length * ROW} aria-hidden="true">
      <text class=${serves(group) ? "axis" : "bad"} x="50%" y="20">${group.id}</text>
      ${serves(group) ? nothing : svg`<rect class="badge" y="26" width="100%" height="2" />`}
      ${nodes.map(({ id }, row) => svg`<svg x="50%" y=${middle(row)}>${cell(group, id)}</svg>`)}
    </svg>
  </button>`;
}

function cell(group: Group, node: number) {
  const own = replicaOn(group, node);
  let note = own?.lag ? `−${SHORT.format(own.lag)}` : "";
  if (group.arriving.includes(node)) note = "in";
  if (group.leaving.includes(node)) note = "out";
  return svg`${own ? svg`<g class=${hueOf(own)}>${replica(own.role, 10)}</g>` : svg`<circle class="none" r="1.5" />`}
    <text class="note" y="21">${note}</text>`;
}

function tally(groups: Group[]) {
  const parts = Object.entries(CONDITIONS).flatMap(([condition, words]) => {
    const own = groups.filter((group) => group.condition === condition);
    const data = own.filter(({ id }) => id !== "map").length;
    const names = [data > 0 && count(data, "group"), data < own.length && "the map"].filter(
      Boolean,
    );
    return own.length ? [`${names.join(" and ")} ${words}`] : [];
  });
  return capital(parts.join(" · "));
}

function pager(groups: Group[], page: number, pages: number, { select, turn, columns }: Choice) {
  const find = (event: Event) => {
    const field = event.target as HTMLInputElement;
    const wanted = field.value.trim();
    const nth = byTrouble(groups).findIndex(({ id }) => id === wanted);
    field.setCustomValidity(
      nth < 0 && wanted ? "Group not found. Enter a group number or “map”." : "",
    );
    if (!field.reportValidity() || nth < 0) return;
    select(wanted);
    turn(Math.floor(nth / columns));
  };
  return html`<div class="pager">
    <input aria-label="Go to group" placeholder="Go to group" size="10" @change=${find} />
    <button
      class="icon"
      aria-label="Previous groups"
      @click=${() => turn((page + pages - 1) % pages)}
    >
      ‹
    </button>
    ${page + 1} of ${pages}
    <button class="icon" aria-label="Next groups" @click=${() => turn((page + 1) % pages)}>
      ›
    </button>
  </div>`;
}
