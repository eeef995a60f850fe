/** The list of keys, and which key presses belong to the page. */

import { html } from "lit";

const KEYS = [
  ["Space", "Play or pause"],
  ["← →", "The neighbouring event; in a cluster with Shift, the neighbouring election or fault"],
  [".", "One step of the cluster"],
  ["+ −", "Zoom the cluster’s timeline"],
  ["1 to 9", "Select a node; Tab and Enter reach links and messages, and Escape lets go"],
  ["K, R", "Kill or restart the selected node"],
  ["F", "Fork from here"],
];

export const keyList = html`<section id="keys" class="card" popover aria-label="Keys">
  <h2>Keys</h2>
  <dl>
    ${KEYS.map(
      ([key, effect]) =>
        html`<dt>${key}</dt>
          <dd>${effect}</dd>`,
    )}
  </dl>
</section>`;

export function isForPage(event: KeyboardEvent) {
  if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) return false;
  const owners = ["input:not([type=range])", "select", "textarea", ":popover-open"];
  if (event.key === " ") owners.push("button", "summary");
  if (event.key.startsWith("Arrow")) owners.push("input");
  return !(event.target as Element).closest(owners.join());
}
