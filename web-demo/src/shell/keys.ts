/** The list of keys, and which key presses belong to the page. */

import { html } from "lit";

const KEYS = [
  ["Space", "Play or pause"],
  ["← →", "Previous or next event; with Shift, previous or next election or fault in a cluster"],
  [".", "Advance the cluster by one step"],
  ["+ −", "Zoom the cluster’s timeline"],
  [
    "1 to 9",
    "Select a node; Tab and Enter select links and messages, and Escape clears the selection",
  ],
  ["K, R", "Kill or restart the selected node"],
  ["F", "Fork from here"],
];

export const keyList = html`<section id="keys" class="card" popover aria-label="Keyboard shortcuts">
  <h2>Keyboard shortcuts</h2>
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
