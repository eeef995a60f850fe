/** The findings of `norikv doctor`, in its words. */

import { html } from "lit";

import { capital, count } from "../../kit/format";
import { prose } from "../words";
import type { Finding } from "./overview";

/** More passed checks would push the nodes out of sight. */
const OPEN_MAX = 8;

export function findings(all: Finding[]) {
  const problems = problemsOf(all);
  const passed = all.filter(({ remedy }) => remedy === null);
  return html`<section class="card list" id="findings">
    <h2>
      ${
        problems.length
          ? `${count(problems.length, "finding needs", "findings need")} attention`
          : html`<span class="good">✓ No problems found</span>`
      }
      <small>from <code>norikv doctor</code></small>
    </h2>
    <ul>
      ${problems.map(
        ({ place, found, remedy }) =>
          html`<li>
            <b>${capital(place)}:</b> ${found}.
            <p>${prose(remedy ?? "")}</p>
          </li>`,
      )}
    </ul>
    <details ?open=${problems.length === 0 && passed.length <= OPEN_MAX}>
      <summary>${count(passed.length, "check")} passed</summary>
      ${passed.map(({ place, found }) => html`<p class="small">${prose(`${place}: ${found}`)}</p>`)}
    </details>
  </section>`;
}

/** Puts the groups first, whose worst problem doctor lists last, and joins the places of equal findings. */
export function problemsOf(all: Finding[]) {
  const problems = all.filter(({ remedy }) => remedy !== null);
  const groups = problems.filter(({ check }) => check === "groups").reverse();
  const joined: Finding[] = [];
  for (const own of new Set([...groups, ...problems])) {
    const same = joined.find(({ found, remedy }) => found === own.found && remedy === own.remedy);
    if (same) same.place += `, ${own.place}`;
    else joined.push({ ...own });
  }
  return joined;
}
