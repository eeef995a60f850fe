/** The visitor's requests in a lesson, and their outcomes. */

import type { RunEvent } from "../run/types";

interface Request {
  readonly label: string;
  outcome: "waiting" | "done ✓" | "unknown";
}

/** The latest request, preceded by any that were still waiting when it was sent. */
export function requests(past: readonly RunEvent[]) {
  let shown: Request[] = [];
  for (const { what } of past) {
    const waiting = shown.filter(({ outcome }) => outcome === "waiting");
    if (what.kind === "acted") {
      const [name, , key = "", value = ""] = what.act.split(".");
      const label = name === "pay" ? `pay ${key}` : name === "set" && key === "0" && `x = ${value}`;
      if (label) shown = [...waiting, { label, outcome: "waiting" }];
    }
    for (const request of waiting) {
      // A failure does not name its request, but no lesson has two waiting when one fails.
      if (what.kind === "failed") request.outcome = "unknown";
      if (
        what.kind === "transferred" ||
        (what.kind === "written" && request.label === `x = ${what.value}`)
      )
        request.outcome = "done ✓";
    }
  }
  return shown;
}
