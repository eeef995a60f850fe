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
      ${figure("write", "table bytes for each byte put")}${figure("read", "tables that may hold a key")}${figure("space", "all levels against the last")}
    </dl>
    <p class="row">
      Levels fill from the bottom. Those that are not drawn stay empty until a store is larger.
    </p>
  </section>`;
}

export function report(moment: Moment) {
  const read = currentRead(moment);
  if (read)
    return steps(
      "path",
      `The path of ${read.key}`,
      read.path.map((own, nth) => probe(own, nth, read.error)),
    );
  const { status } = moment.frame;
  const recovery = latest(moment, "recovered", status === "refused" ? Infinity : 10_000);
  return recovery && status !== "off"
    ? steps("recovery", "What recovery decided", recovery.decisions.map(decision))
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
      return [place, "is skipped: its filter says no."];
    case "absent":
      return [place, `does not have the key${where}.`];
    case "found":
      return [place, `has the key${where}.`];
    case "damaged":
      return [`${place} is damaged.`, `The error is “${error ?? ""}”.`, "harm"];
  }
}

function decision(step: StoreDecision): Step {
  switch (step.kind) {
    case "manifest":
      return [
        `Open ${count(step.tables, "table")}.`,
        `The manifest names them.${step.orphans ? ` Delete ${step.orphans} more that it does not name.` : ""}`,
      ];
    case "verified":
      return step.records > 0
        ? [`Keep the log up to record ${step.last}.`, "It verifies."]
        : ["Read the log.", "It yields no record."];
    case "torn":
      return [
        `Cut ${size(step.bytes)}.`,
        `${step.record === null ? "The end of the log" : `Record ${step.record}`} does not verify, and no later record says that it was synced.`,
      ];
    case "whole":
      return ["Cut nothing.", "The log ends after a whole record."];
    case "replayed":
      return [`Replay ${count(step.records, "record")}`, "that no table has yet."];
    case "refused":
      return [
        "Refuse to open.",
        `${step.synced ? "What follows was synced, so this is no torn write. " : ""}The error is “${step.error}”.`,
        "harm",
      ];
    case "checked": {
      const how = `The page read all ${step.keys} keys back.`;
      if (step.lost > 0) return [`${count(step.lost, "write")} lost.`, how, "harm"];
      if (step.unreadable > 0) return [`${count(step.unreadable, "key")} unreadable.`, how, "harm"];
      return ["Nothing lost.", how, "good"];
    }
  }
}
