/** The roles and the commits of one group over time. */

import { html, nothing, svg } from "lit";

import { capital, number } from "../../kit/format";
import { hue } from "../../kit/shapes";
import { WINDOW_MS, type Past, type Span } from "./history";
import type { Group } from "./overview";
import { nameOf } from "./words";

const ROW = 18;
const AXIS = 22;
/** The axis grows in these steps, so that a page that was just opened is not empty. */
const WINDOWS = [WINDOW_MS / 6, WINDOW_MS / 2];

export function lanes(group: Group, { spans, commits }: Past, now: number) {
  const known = now - Math.min(...spans.map(({ from }) => from));
  const window = WINDOWS.find((own) => own >= known) ?? WINDOW_MS;
  const percent = (time: number) => Math.max(0, 100 - (100 * (now - time)) / window);
  const nodes = [...new Set(spans.map(({ node }) => node))].sort((a, b) => a - b);
  const height = AXIS + (nodes.length + 1) * ROW;
  const rates = commits.map((step) => ({
    ...step,
    rate: (1000 * step.entries) / (step.to - step.from),
  }));
  const peak = Math.max(...rates.map(({ rate }) => rate));
  const current = rates.find(({ to }) => to === now)?.rate ?? 0;
  return html`<footer>
    <div class="bar">
      <span
        ><b>${capital(nameOf(group))}</b> <span class="wide">as observed by this tab</span></span
      >
      <span class="gap">Entries committed per second: ${number(Math.ceil(current))}</span>
    </div>
    <div
      id="lanes"
      role="img"
      aria-label="Replica roles in ${nameOf(group)} over the last ${window / 1000} s"
    >
      <svg width="68" height=${height}>
        ${[...nodes.map((node) => `Node ${node}`), "Commits"].map(
          (name, row) => svg`<text class="axis start" y=${AXIS + row * ROW + 12}>${name}</text>`,
        )}
      </svg>
      <svg width="100%" height=${height}>
        ${[25, 50, 75].map(
          (x) => svg`<line class="grid" x1="${x}%" x2="${x}%" y1=${AXIS - 4} y2=${height} />
          <text class="axis" x="${x}%" y="12">−${(window * (100 - x)) / 100_000} s</text>`,
        )}
        <text class="strong end" x="100%" y="12">latest</text>
        ${spans.map((span) => {
          const width = percent(span.to) - percent(span.from);
          return svg`<svg class="span ${hue(span.term)}" x="${percent(span.from)}%" width="${width}%"
            y=${AXIS + nodes.indexOf(span.node) * ROW} height="16">${stretch(span, (width * innerWidth) / 100)}</svg>`;
        })}
        ${rates.map(
          ({ to, rate }) => svg`<line class="commits" x1="${percent(to)}%" x2="${percent(to)}%"
          y1=${height} y2=${height - 3 - (12 * rate) / peak} />`,
        )}
      </svg>
    </div>
  </footer>`;
}

function stretch({ role, term }: Span, pixels: number) {
  switch (role) {
    case "leader":
      return svg`<rect class="solid" width="100%" height="16" rx="4" />
        ${pixels > 145 ? svg`<text class="id leader start" x="8" y="12">leader, term ${term}</text>` : nothing}`;
    case "candidate":
    case "pre_candidate":
      return svg`<rect class="body ${role}" y="3" width="100%" height="10" rx="3" />`;
    case "follower":
    case "learner":
      return svg`<rect class="solid" opacity="0.45" y="6.5" width="100%" height="3" rx="1.5" />`;
    case "down":
      return svg`<line class="body down" x2="100%" y1="8" y2="8" />`;
  }
}
