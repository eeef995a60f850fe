/** The way to a folder, and its rows. */

import { html } from "lit";
import { keyed } from "lit/directives/keyed.js";

import { count, number } from "../../kit/format";
import { age } from "../words";
import { encode, equal, toPercent } from "./bytes";
import { concat, type Bytes, type ScanEntry } from "./client";
import type { Listing } from "./listing";
import { name } from "./name";
import { addressOf, DELIMITERS, split, type Place } from "./place";

/** The token's prefixes, in place of a folder that it may not list. */
export const rootList = (place: Place, roots: Bytes[]) =>
  html`<section class="card" id="tree">
    <h2>Prefixes this token can access</h2>
    <ul class="rows">
      ${roots.map((key) => row({ key, folder: true }, place, 0))}
    </ul>
  </section>`;

interface View {
  now: number;
  /** Reads the rows and the open key again. */
  reload: () => void;
}

/** Going to another folder closes the key, since a watch there would not cover it. */
const folderAt = (place: Place, prefix: Bytes) => addressOf({ ...place, prefix, key: undefined });

export function tree(place: Place, root: Bytes, listing: Listing, view: View) {
  const { ends, rest } = split(place, root);
  const folder = place.prefix.slice(0, ends.at(-1));
  const regroup = (event: Event) =>
    (location.hash = addressOf({ ...place, delimiter: (event.target as HTMLSelectElement).value }));
  const find = (event: SubmitEvent) => {
    event.preventDefault();
    const text = (event.target as HTMLFormElement).querySelector("input")?.value ?? "";
    const prefix = concat([folder, encode(text)]);
    if (equal(prefix, place.prefix)) view.reload();
    else location.hash = folderAt(place, prefix);
  };
  const crumb = (end: number, nth: number) =>
    end === 0
      ? ""
      : html`<a href=${folderAt(place, place.prefix.slice(0, end))}
          >${name(place.prefix.subarray(ends[nth - 1] ?? 0, end))}</a
        >`;
  return html`<section class="card" id="tree">
    <div class="crumbs">
      <a href=${folderAt(place, encode(""))}>${root.length ? "Prefixes" : "All keys"}</a>
      ${ends.map(crumb)}
    </div>
    <form class="row" @submit=${find}>
      ${keyed(
        toPercent(place.prefix),
        html`<input
          aria-label="Filter by prefix"
          placeholder="Prefix…"
          spellcheck="false"
          .value=${rest}
        />`,
      )}
      <button>List</button>
      <select aria-label="Delimiter" @change=${regroup}>
        ${DELIMITERS.map(
          (own) =>
            html`<option value=${own} .selected=${own === place.delimiter}>
              ${own ? `Split on ${own}` : "Flat list"}
            </option>`,
        )}
      </select>
    </form>
    ${keyed(
      `${toPercent(place.prefix)} ${listing.starts.length}`,
      html`<ul class="rows">
        ${listing.rows?.map((entry) => row(entry, place, folder.length, view))}
      </ul>`,
    )}
    ${pager(listing)}
    ${listing.starts.length > 0 || listing.next ? html`<p id="snapshot" class="small muted">Each page is a new snapshot. Keys may change between pages.</p>` : ""}
  </section>`;
}

type Row = Pick<ScanEntry, "key" | "folder" | "expiresAtMs">;

function row({ key, folder, expiresAtMs }: Row, place: Place, hidden: number, view?: View) {
  const target = folder ? folderAt(place, key) : addressOf({ ...place, key });
  const isOpen = !folder && place.key !== undefined && equal(key, place.key);
  const left = expiresAtMs === undefined || !view ? undefined : expiresAtMs - view.now;
  const note = left === undefined ? "" : left > 0 ? `${age(left)} left` : "may have expired";
  return html`<li>
    <a
      href=${target}
      class=${folder ? "folder" : "key"}
      aria-current=${isOpen}
      @click=${isOpen ? view?.reload : undefined}
    >
      ${name(key.length > hidden ? key.subarray(hidden) : key)}
      <span class="small muted">${folder ? "folder ›" : note}</span>
    </a>
  </li>`;
}

function pager(listing: Listing) {
  const { rows, error, starts, next } = listing;
  const isFirst = starts.length === 0;
  // The rows before a later page were counted in other snapshots, so its own have no numbers.
  const extent = (size: number) =>
    isFirst
      ? `Rows 1 to ${number(size)}`
      : `Page ${number(starts.length + 1)}: ${count(size, "row")}`;
  const range = rows?.length
    ? extent(rows.length)
    : `No ${isFirst ? "" : "more "}keys with this prefix.`;
  return html`<div class="split">
    ${
      error
        ? html`<p class="harm" role="alert">${error.text}</p>`
        : html`<p id="range">${rows ? range : "Loading…"}</p>`
    }
    <div class="pager">
      <button
        class="icon"
        aria-label="Previous page"
        ?disabled=${isFirst}
        @click=${() => listing.turn(-1)}
      >
        ‹
      </button>
      <button
        class="icon"
        aria-label="Next page"
        ?disabled=${!next}
        @click=${() => listing.turn(1)}
      >
        ›
      </button>
    </div>
  </div>`;
}
