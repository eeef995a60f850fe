/** The sentence and the verdict. */

import type { StoreCut, StoreRead } from "../../pkg/slim/norikv_web.js";
import { capital, count } from "../kit/format";
import type { Verdict } from "../kit/view";
import { currentRead, isNotable, latest, size, type Change, type Moment } from "./moment";

export type Sentence = readonly [title: string, why: string];

const OUTAGES: Record<StoreCut, Sentence> = {
  plug: [
    "The power is off, and all data in memory is lost.",
    "Synced data is on disk. Unsynced data may be partly or entirely missing.",
  ],
  tear: [
    "The power failed in the middle of a write.",
    "Half of a record reached the disk. The client was still waiting for a response.",
  ],
  lie: [
    "The disk reported a sync but wrote nothing.",
    "The writes were acknowledged, and then the power failed.",
  ],
};

export function verdict({ frame }: Moment): Verdict {
  const writes = count(frame.acknowledged, "acknowledged write");
  if (frame.lost > 0)
    return { kind: "broken", title: `${count(frame.lost, "write")} lost`, detail: `of ${writes}` };
  if (frame.status === "off")
    return { kind: "undecided", title: "Not checked", detail: "until the power is back" };
  if (frame.status === "refused")
    return { kind: "undecided", title: "Corruption detected", detail: "and no key can be read" };
  if (frame.unreadable > 0)
    return {
      kind: "undecided",
      title: "Corruption detected",
      detail: `for ${count(frame.unreadable, "key")}`,
    };
  return { kind: "kept", title: "No violations", detail: `in ${writes}` };
}

/** What came of the visitor's actions. It outranks the store's routine. */
export function news(moment: Moment): Sentence | undefined {
  const { frame } = moment;
  const read = currentRead(moment);
  if (read) return answered(read);
  if (frame.status === "off") return OUTAGES[latest(moment, "cut")?.cause ?? "plug"];
  if (frame.status === "refused") {
    return [
      "The store refuses to open.",
      "Synced data is corrupt. Truncating it would silently lose acknowledged writes.",
    ];
  }
  if (frame.will_lie)
    return [
      "The disk will fake the next sync.",
      "The power will fail right afterwards, before a real sync can save the data.",
    ];
  const last = moment.past.findLast(
    ({ what }) => what.kind === "flipped" || what.kind === "recovered",
  );
  const recent = last && frame.now - last.at <= 3000 ? last.what : undefined;
  if (recent?.kind === "recovered") return recovered(recent);
  if (recent?.kind === "flipped") {
    return recent.table
      ? [
          `One bit of table ${recent.number} is flipped.`,
          "The next read or compaction of that block will detect it.",
        ]
      : [
          `One bit of record ${recent.number} is flipped, so far undetected.`,
          "Only recovery reads the log. Pull the plug to see what happens.",
        ];
  }
  if (frame.now === frame.end)
    return ["The run ends here.", "Drag the timeline back to try something else."];
  return undefined;
}

/** What the store does by itself. */
export function routine(moment: Moment): Sentence {
  const { job, status, tables } = moment.frame;
  const damaged = tables.find(({ flipped }) => flipped);
  if (status === "stalled" && damaged && latest(moment, "failed"))
    return [
      `Writes have stopped because table ${damaged.number} is corrupt.`,
      "No compaction can read it, so level 0 stays full. A standalone store must be restored from a backup; a cluster has other replicas.",
    ];
  if (status === "stalled")
    return [
      "Writes are stalled by background work.",
      "The store accepts no writes until flushes and compactions catch up. Reads continue.",
    ];
  if (job?.inputs.length === 0)
    return [
      "The memtable is full, so it is flushed to level 0.",
      "Its keys are written in sorted order while a new memtable accepts writes.",
    ];
  if (job)
    return [
      `A compaction merges ${count(job.inputs.length, "table")} into level ${job.level}.`,
      "It reads them in key order and keeps only the newest value of each key.",
    ];
  const event = moment.past.findLast(isNotable);
  const what = event && moment.frame.now - event.at < 1000 ? event.what : undefined;
  switch (what?.kind) {
    case "flushed":
      return [
        `The memtable was flushed to ${count(what.tables, "table")} in level 0.`,
        "The log no longer needs those records. Reads have one more place to look.",
      ];
    case "compacted":
      return [
        `The compaction turned ${size(what.read)} into ${size(what.written)}.`,
        `Its tables in level ${what.to} atomically replaced the old ones. Overwritten values were discarded.`,
      ];
    case "moved":
      return [
        `Tables moved to level ${what.to} without being rewritten.`,
        "Nothing had to be merged, so only the manifest changed.",
      ];
    case "failed":
      return ["A background job failed and will be retried.", `${capital(what.error)}.`];
    case "acknowledged":
    case "read":
    case "flipped":
    case "cut":
    case "recovered":
    case undefined:
      return [
        "Each write goes to the log first. Try to lose one.",
        "It is acknowledged after the next sync, and stays in memory until it is flushed to a table.",
      ];
  }
}

function answered({ key, path, error, record }: StoreRead): Sentence {
  const table = path.at(-1)?.table ?? null;
  const place = table === null ? "memory" : `table ${table}`;
  if (error !== null)
    return [
      `The read of ${key} fails with a checksum error.`,
      `A block of ${place} does not match its checksum. The store returns an error, never an older value.`,
    ];
  const filtered = path.filter(({ answer }) => answer === "filtered").length;
  const blocks = path.filter(({ block }) => block !== null).length;
  const filters = filtered > 0 ? `Filters ruled out ${count(filtered, "table")}. ` : "";
  return [
    record === null ? `There is no key ${key}.` : `The read found ${key} in ${place}.`,
    `It searches from newest to oldest. ${filters}It read ${blocks > 0 ? count(blocks, "block") : "no blocks"} of data from disk.`,
  ];
}

function recovered({ cause, decisions }: Change<"recovered">): Sentence {
  const lost = decisions.find((step) => step.kind === "checked")?.lost ?? 0;
  const torn = decisions.find((step) => step.kind === "torn");
  if (lost > 0) {
    return [
      `${count(lost, "acknowledged write is", "acknowledged writes are")} lost.`,
      cause === "lie"
        ? "No store can survive a disk that lies about its syncs. Only a copy on another disk helps."
        : "Corruption in the last synced records looks like a torn write until a later record proves that they were synced.",
    ];
  }
  return [
    torn
      ? `Recovery truncated ${size(torn.bytes)} of unsynced data.`
      : "Recovery rebuilt the memtable from the log.",
    `The power failed${cause === "tear" ? " in the middle of a write" : ""}, but no acknowledged write was lost.`,
  ];
}
