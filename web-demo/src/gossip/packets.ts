/** The recent packets of one member, as arrows that fade. A flight is too short to follow. */

import { svg } from "lit";

import type { GossipPacketKind } from "../../pkg/slim/norikv_web.js";
import { cross } from "../kit/shapes";
import { unpack } from "./beliefs";
import type { Layout } from "./layout";
import type { Scene } from "./scene";

const FADE_MS = 700;
const SHOWN_MAX = 6;

const KINDS: Record<GossipPacketKind, { words: string; role: "request" | "answer" | "news" }> = {
  ping: { words: "are you there?", role: "request" },
  ack: { words: "still here", role: "answer" },
  ping_req: { words: "ping it for me?", role: "request" },
  nack: { words: "no response either", role: "answer" },
  gossip: { words: "have you heard?", role: "news" },
  join: { words: "may I join?", role: "request" },
  digest: { words: "same table?", role: "request" },
  table: { words: "my table", role: "answer" },
};

/** The newest comes first. */
function recent({ recording, now }: Scene, member: number) {
  const found = [];
  for (const { at, packets } of recording.between(now.at - FADE_MS, now.at).reverse()) {
    for (const packet of packets) {
      const [from, to, code, lost] = unpack(packet);
      if (from !== member && to !== member) continue;
      const kind = recording.setup.packet_kinds[code - 1];
      if (kind) found.push({ from, to, lost, age: now.at - at, ...KINDS[kind] });
      if (found.length === SHOWN_MAX) return found;
    }
  }
  return found;
}

/** Words on a plate, moved inside the grid if they would stick out. */
export function tag(layout: Layout, x: number, y: number, words: string, kind = "") {
  const half = words.length * 3.3 + 10;
  const inside = Math.max(half, Math.min(layout.width - half, x));
  return svg`<g class="tag ${kind}" transform="translate(${inside} ${Math.max(10, y)})">
    <rect x=${-half} y="-10" width=${2 * half} height="20" rx="10" /><text y="4">${words}</text>
  </g>`;
}

export function packets(scene: Scene, layout: Layout, member: number, about: number) {
  const shown = recent(scene, member).map((packet) => {
    const [[x, y], [toX, toY]] = [layout.centre(packet.from), layout.centre(packet.to)];
    const [dx, dy] = [toX - x, toY - y];
    const angle = (Math.atan2(dy, dx) * 180) / Math.PI;
    const start = layout.radius + 3;
    const end = packet.lost ? Math.hypot(dx, dy) * 0.6 : Math.hypot(dx, dy) - start;
    const opacity = Math.min(1, 2 - (2 * packet.age) / FADE_MS);
    // The bend keeps an answer apart from its request.
    const way = `M${start} 0Q${(start + end) / 2} ${(start - end) / 10} ${end} 0`;
    const arrow = svg`<g class="packet ${packet.role}" opacity=${opacity}
        transform="translate(${x} ${y}) rotate(${angle})">
      <path class="halo" d=${way} /><path class="way" d=${way} />
      <g transform="translate(${end}) rotate(${packet.lost ? -angle : 11})">
        ${packet.lost ? cross(7) : svg`<path class="head" d="M0 0l-9 -4v8z" />`}
      </g>
    </g>`;
    return { ...packet, arrow, x: x + dx * 0.5 + dy / 20, y: y + dy * 0.5 - dx / 20, end };
  });
  // Each kind is named once, where its words cover neither the arrow nor other words.
  const labelled = [member, about].filter(Boolean).map((id) => layout.centre(id));
  const named: typeof shown = [];
  for (const each of shown.filter(({ end, lost }) => end > 130 && !lost).reverse()) {
    const clashes = named.some(
      ({ words, x, y }) =>
        words === each.words || (Math.abs(x - each.x) < 120 && Math.abs(y - each.y) < 22),
    );
    const covers = labelled.some(
      ([x, y]) => Math.abs(x - each.x) < 100 && Math.abs(y - each.y) < 48,
    );
    if (!clashes && !covers) named.push(each);
  }
  return svg`${shown.map(({ arrow }) => arrow)}${named.map(({ x, y, words }) => tag(layout, x, y, words))}`;
}
