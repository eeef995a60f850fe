/** The card of the selected table or record, with its faults. */

import { html, nothing } from "lit";
import { live } from "lit/directives/live.js";

import type { StoreHarm, StoreRecord, StoreStage, StoreTable } from "../../pkg/slim/norikv_web.js";
import { count } from "../kit/format";
import { isOpen, size, type Moment } from "./moment";

const STAGES: Record<StoreStage, string> = {
  written: "It is not synced, so it has not been acknowledged yet.",
  durable: "It is synced, and the log has the only copy on disk.",
  flushed: "Its memtable was flushed, so the log no longer needs it.",
  dropped: "It did not survive the power cut, and was never acknowledged.",
  lost: "It was acknowledged, but did not survive the power cut.",
};

const HARMS: Record<StoreHarm, string> = {
  flipped: "One of its bits is flipped.",
  torn: "Only part of it reached the disk.",
  missing: "None of it reached the disk.",
};

/** The list does for a keyboard or a finger what a click into the picture does. */
export function selection(moment: Moment, pause: () => void) {
  const { frame, selected, select } = moment;
  const table = frame.tables.find(({ number }) => selected === `table-${number}`);
  const record = frame.records.find(({ number }) => selected === `record-${number}`);
  const chosen = (table ?? record) ? selected : "";
  const option = (name: string, label: string) =>
    html`<option value=${name} .selected=${live(name === chosen)}>${label}</option>`;
  return html`<section class="card" id="selection">
    <h2>
      ${table ? `Table ${table.number}` : record ? `Record ${record.number}` : "Inject a fault"}
      <select
        aria-label="Table or record"
        @focus=${pause}
        @change=${(event: Event) => select((event.target as HTMLSelectElement).value)}
      >
        ${option("", "Pick one…")}
        ${frame.tables.map(({ number, level }) => option(`table-${number}`, `Table ${number}, level ${level}`))}
        ${frame.records.map(({ number }) => option(`record-${number}`, `Record ${number}`))}
      </select>
    </h2>
    ${table ? ofTable(moment, table) : record ? ofRecord(moment, record) : ofDisk(moment)}
  </section>`;
}

const fault = ({ frame, act }: Moment, label: string, ...action: Parameters<Moment["act"]>) =>
  html`<button class="harm" ?disabled=${!isOpen(frame)} @click=${() => act(...action)}>
    ${label}
  </button>`;

const lie = (moment: Moment) => fault(moment, "Fake the next sync", "lie", "recovered");

const ofDisk = (moment: Moment) =>
  html`<p>Click a table or a record to flip one of its bits.</p>
    <div class="row">${fault(moment, "Tear a write", "tear", "recovered")}${lie(moment)}</div>`;

const ofTable = (
  moment: Moment,
  { number, level, entries, bytes, from, to, flipped }: StoreTable,
) =>
  html`<p>
      ${count(entries, "key")} from ${moment.keys[from]} to ${moment.keys[to - 1]}, ${size(bytes)}
      in level ${level}. ${flipped ? HARMS.flipped : "Each of its blocks has a checksum."}
    </p>
    <div class="row">
      ${flipped ? nothing : fault(moment, "Flip a bit", `flip-table.${number}`)}${lie(moment)}
    </div>`;

function ofRecord(moment: Moment, { number, rank, stage, harm }: StoreRecord) {
  const canTear = !harm && stage === "written";
  const canFlip = canTear || (!harm && stage === "durable");
  return html`<p>A put of ${moment.keys[rank]}. ${STAGES[stage]} ${harm && HARMS[harm]}</p>
    <div class="row">
      ${canTear ? fault(moment, "Tear this write", `tear.${number}`, "recovered") : nothing}
      ${canFlip ? fault(moment, "Flip a bit", `flip-record.${number}`) : nothing}${lie(moment)}
    </div>`;
}
