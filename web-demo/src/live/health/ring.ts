/** The replicas of one group, and the links on which its leader sends. */

import { html, nothing, svg } from "lit";

import { capital } from "../../kit/format";
import { cross, replica } from "../../kit/shapes";
import type { Group, Replica } from "./overview";
import { hueOf, nameOf, ROLES } from "./words";

interface Seat {
  own: Replica;
  x: number;
  y: number;
}

export function ring(group: Group) {
  const size = group.replicas.length;
  const radius = size > 3 ? 22 : 30;
  const seats = group.replicas.map((own, nth): Seat => {
    const angle = (2 * Math.PI * nth) / size;
    // A triangle is stretched to the height of the other rings.
    const y = size === 3 ? 25 - 105 * Math.cos(angle) : -90 * Math.cos(angle);
    return { own, x: 122 * Math.sin(angle), y: size === 1 ? 0 : y };
  });
  const roles = group.replicas.map(({ node, role }) => `node ${node} is ${ROLES[role]}`);
  return html`<svg
    id="ring"
    viewBox="-190 -160 380 320"
    role="img"
    aria-label="${capital(nameOf(group))}: ${roles.join(", ")}"
  >
    ${seats.map((from, nth) => seats.slice(nth + 1).map((to) => link(group, from, to, radius + 12)))}
    ${seats.map((own) => seat(group, own, radius))}
  </svg>`;
}

function link(group: Group, from: Seat, to: Seat, margin: number) {
  const [leader, peer] = to.own.node === group.leader ? [to.own, from.own] : [from.own, to.own];
  const sends = leader.node === group.leader && peer.role !== "down";
  const share = margin / Math.hypot(to.x - from.x, to.y - from.y);
  const [dx, dy] = [(to.x - from.x) * share, (to.y - from.y) * share];
  return svg`<path class=${sends ? `link ${peer.flow ?? ""} ${hueOf(leader)}` : "grid"}
    d="M${from.x + dx} ${from.y + dy}L${to.x - dx} ${to.y - dy}" />`;
}

function seat(group: Group, { own, x, y }: Seat, radius: number) {
  const side = y < -1 ? -1 : 1;
  const line = (nth: number) => 5 + side * (radius + 18 + 18 * nth);
  return svg`<g class=${hueOf(own)} transform="translate(${x} ${y})">
    ${replica(own.role, radius, own.node)}
    ${own.log ? nothing : svg`<g transform="translate(${radius * 0.75} ${-radius * 0.75})">${cross(10)}</g>`}
    <text class="label ${own.log ? "strong" : "bad"}" y=${line(0)}>
      ${ROLES[own.role]}${own.log && svg` · <tspan class="hue">term ${own.log.term}</tspan>`}
    </text>
    <text class="note" y=${line(1)}>${note(group, own)}</text>
  </g>`;
}

function note(group: Group, { node, flow, log }: Replica) {
  if (log && flow === "snapshot") return "receiving a snapshot";
  if (group.arriving.includes(node)) return "joining the group";
  if (group.leaving.includes(node)) return "leaving the group";
  return log && flow === "probe" ? "log being probed" : "";
}
