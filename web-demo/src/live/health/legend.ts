/** Explains the symbols in the replica matrix. */

import { html, svg, type TemplateResult } from "lit";

import { hue, replica, type Shape } from "../../kit/shapes";
import { ROLES } from "./words";

const icon = (drawing: TemplateResult | TemplateResult[]) =>
  html`<svg width="16" height="16" viewBox="-8 -8 16 16" aria-hidden="true">${drawing}</svg>`;

const termColours = [0, 1, 2, 3].map(
  (term) => svg`<rect class="solid ${hue(term)}" x=${4 * term - 8} y="-6" width="4" height="12" />`,
);

export const legend = html`<ul id="legend" class="small muted" aria-label="Legend">
  ${Object.entries(ROLES).map(
    ([role, name]) => html`<li>${icon(replica(role as Shape, 6.5))} ${name}</li>`,
  )}
  <li>${icon(svg`<circle class="solid" r="1.5" />`)} no replica</li>
  <li>${icon(termColours)} colour changes with the Raft term</li>
  <li><b>−5</b> entries behind the leader</li>
  <li><b>in, out</b> replica being moved</li>
  <li><b>map</b> the group that stores the cluster map</li>
</ul>`;
