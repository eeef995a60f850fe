/** The cards that only tell: the amplifications, the path of a read, and recovery. */

import { html } from "lit";

import type { StoreDecision, StoreProbe } from "../../pkg/slim/norikv_web.js";
import { capital, count, number } from "../kit/format";
import { currentRead, latest, size, type Moment } from "./moment";

type Step = readonly [what: string, why: string, tone?: "good" | "harm"];

export function amplification({ frame }: Moment) {
  const figure = (name: keyof typeof frame.amplification, meaning: string) => {
    const percent = frame.amplification[name];
    return html`<div>
      <dt><b>${capital(name)}</b> ${meaning}</dt>
      <dd>${percent ? `${(percent / 100).toFixed(1)}×` : "–"}</dd>
    </div>`;
  };
  return html`<section class="card" id="amplification">
    <h2>Amplification <small>since the store was opened</small></h2>
    <dl>
      ${figure("write", "table bytes per byte put")}${figure("read", "tables that may hold a key")}${figure("space", "total size over last level’s size")}
    </dl>
    <p class="row">
      Levels fill from the bottom. The levels not shown stay empty until the store grows.
    </p>
  </section>`;
}

export function report(moment: Moment) {
  const read = currentRead(moment);
  if (read)
    return steps(
      "path",
      `Read path for ${read.key}`,
      read.path.map((own, nth) => probe(own, nth, read.error)),
    );
  const { status } = moment.frame;
  const recovery = latest(moment, "recovered", status === "refused" ? Infinity : 10_000);
  return recovery && status !== "off"
    ? steps("recovery", "Recovery steps", recovery.decisions.map(decision))
    : undefined;
}

const steps = (id: string, title: string, all: Step[]) =>
  html`<section class="card" id=${id}>
    <h2>${title}</h2>
    <ol>
      ${all.map(([what, why, tone]) => html`<li><b class=${tone ?? ""}>${what}</b> ${why}</li>`)}
    </ol>
  </section>`;

function probe({ table, block, answer }: StoreProbe, nth: number, error: string | null): Step {
  const memtable = nth === 0 ? "The memtable" : "An older memtable";
  const place = table === null ? memtable : `Table ${table}`;
  const where = block === null ? "" : ` in the block at byte ${number(block)}`;
  switch (answer) {
    case "filtered":
      return [place, "is skipped: its filter rules out the key."];
    case "absent":
      return [place, `does not have the key${where}.`];
    case "found":
      return [place, `has the key${where}.`];
    case "damaged":
      return [`${place} is corrupt.`, `The error is “${error ?? ""}”.`, "harm"];
  }
}

function decision(step: StoreDecision): Step {
  switch (step.kind) {
    case "manifest":
      return [
        `Open ${count(step.tables, "table")}.`,
        `The manifest lists them.${step.orphans ? ` Delete ${step.orphans} more that it does not list.` : ""}`,
      ];
    case "verified":
      return step.records > 0
        ? [`Keep the log up to record ${step.last}.`, "The checksums match."]
        : ["Read the log.", "It contains no valid records."];
    case "torn":
      return [
        `Truncate ${size(step.bytes)}.`,
        `${step.record === null ? "The end of the log" : `Record ${step.record}`} fails verification, and no later record shows that it was synced.`,
      ];
    case "whole":
      return ["Nothing to truncate.", "The log ends with a complete record."];
    case "replayed":
      return [`Replay ${count(step.records, "record")}`, "not yet flushed to a table."];
    case "refused":
      return [
        "Refuse to open.",
        `${step.synced ? "Later data was synced, so this is not a torn write. " : ""}The error is “${step.error}”.`,
        "harm",
      ];
    case "checked": {
      const how = `The demo read all ${step.keys} keys back.`;
      if (step.lost > 0) return [`${count(step.lost, "write")} lost.`, how, "harm"];
      if (step.unreadable > 0) return [`${count(step.unreadable, "key")} unreadable.`, how, "harm"];
      return ["Nothing lost.", how, "good"];
    }
  }
}
