/** The sentence and the verdict. */

import type { StoreCut, StoreRead } from "../../pkg/slim/norikv_web.js";
import { capital, count } from "../kit/format";
import type { Verdict } from "../kit/view";
import { currentRead, isNotable, latest, size, type Change, type Moment } from "./moment";

export type Sentence = readonly [title: string, why: string];

const OUTAGES: Record<StoreCut, Sentence> = {
  plug: [
    "The power is off, and the memory is gone.",
    "What was synced is on the disk. Of the rest, any part may have arrived.",
  ],
  tear: [
    "The power went in the middle of a write.",
    "Half of a record is on the disk. Its writer was still waiting for an answer.",
  ],
  lie: [
    "The disk said “synced”, and wrote nothing.",
    "The writers were told that their data is safe. Then the power went.",
  ],
};

export function verdict({ frame }: Moment): Verdict {
  const writes = count(frame.acknowledged, "acknowledged write");
  if (frame.lost > 0)
    return { kind: "broken", title: `${count(frame.lost, "write")} lost`, detail: `of ${writes}` };
  if (frame.status === "off")
    return { kind: "undecided", title: "Not checked", detail: "until the power is back" };
  if (frame.status === "refused")
    return { kind: "undecided", title: "Damage reported", detail: "and no key can be read" };
  if (frame.unreadable > 0)
    return {
      kind: "undecided",
      title: "Damage reported",
      detail: `for ${count(frame.unreadable, "key")}`,
    };
  return { kind: "kept", title: "No promise broken", detail: `in ${writes}` };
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
      "Bytes that were synced are damaged. Cutting them off would lose acknowledged writes in silence.",
    ];
  }
  if (frame.will_lie)
    return [
      "The next sync will lie.",
      "The power goes right after it, before an honest sync can undo the harm.",
    ];
  const last = moment.past.findLast(
    ({ what }) => what.kind === "flipped" || what.kind === "recovered",
  );
  const recent = last && frame.now - last.at <= 3000 ? last.what : undefined;
  if (recent?.kind === "recovered") return recovered(recent);
  if (recent?.kind === "flipped") {
    return recent.table
      ? [
          `One bit of table ${recent.number} is wrong.`,
          "The next read or compaction that needs its block will notice.",
        ]
      : [
          `One bit of record ${recent.number} is wrong, and nobody knows.`,
          "Only recovery reads the log. Pull the plug to see what it decides.",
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
      `Writes have stopped, because table ${damaged.number} is damaged.`,
      "No compaction can read it, so level 0 stays full. A store alone needs a backup now; a cluster has other replicas.",
    ];
  if (status === "stalled")
    return [
      "Writes wait for the background work.",
      "The store takes no more until flushes and compactions catch up. Reads go on.",
    ];
  if (job?.inputs.length === 0)
    return [
      "The memtable is full, so it is written to level 0.",
      "Its keys go to the disk in order. A new memtable takes the writes meanwhile.",
    ];
  if (job)
    return [
      `A compaction merges ${count(job.inputs.length, "table")} into level ${job.level}.`,
      "It walks through them from left to right, and keeps only the newest value of each key.",
    ];
  const event = moment.past.findLast(isNotable);
  const what = event && moment.frame.now - event.at < 1000 ? event.what : undefined;
  switch (what?.kind) {
    case "flushed":
      return [
        `The memtable became ${count(what.tables, "table")} in level 0.`,
        "The log no longer needs those records. Reads have one more place to look.",
      ];
    case "compacted":
      return [
        `The compaction turned ${size(what.read)} into ${size(what.written)}.`,
        `Its tables in level ${what.to} replaced the old ones in one step. Overwritten values are gone.`,
      ];
    case "moved":
      return [
        `Tables moved to level ${what.to} as they are.`,
        "Nothing had to be merged, so only the manifest changed.",
      ];
    case "failed":
      return ["A job failed, and will be tried again.", `${capital(what.error)}.`];
    case "acknowledged":
    case "read":
    case "flipped":
    case "cut":
    case "recovered":
    case undefined:
      return [
        "Each write goes to the log first. Try to lose one.",
        "It is acknowledged after the next sync, and waits in memory for its place in a table.",
      ];
  }
}

function answered({ key, path, error, record }: StoreRead): Sentence {
  const table = path.at(-1)?.table ?? null;
  const place = table === null ? "memory" : `table ${table}`;
  if (error !== null)
    return [
      `The read of ${key} fails instead of lying.`,
      `A block of ${place} does not match its checksum. The store returns an error, never an older value.`,
    ];
  const filtered = path.filter(({ answer }) => answer === "filtered").length;
  const blocks = path.filter(({ block }) => block !== null).length;
  const filters = filtered > 0 ? `Filters ruled out ${count(filtered, "table")}. ` : "";
  return [
    record === null ? `There is no key ${key}.` : `The read found ${key} in ${place}.`,
    `It looks from new to old. ${filters}It read ${blocks > 0 ? count(blocks, "block") : "no block"} of data from the disk.`,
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
        : "Damage to the last synced records looks like a torn write until a later record proves their sync.",
    ];
  }
  return [
    torn
      ? `Recovery cut ${size(torn.bytes)} that nobody was promised.`
      : "Recovery rebuilt the memory from the log.",
    `The power went${cause === "tear" ? " in the middle of a write" : ""}, and no acknowledged write went with it.`,
  ];
}
