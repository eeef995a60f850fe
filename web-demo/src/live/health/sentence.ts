/** Chooses the most urgent of the server's verdicts, and phrases it. */

import { html } from "lit";

import { capital, count, named } from "../../kit/format";
import { caption } from "../../kit/parts";
import { age, harm, prose } from "../words";
import { problemsOf } from "./findings";
import type { History } from "./history";
import { isMoving, type Outage, type Overview } from "./overview";

const OUTAGES: Record<Outage["condition"], [verdict: string, why: string]> = {
  no_majority: ["cannot serve", "Without a majority, nothing there can be read or written."],
  unknown: ["may not serve", "Too few replicas can be reached from this node to tell."],
  no_leader: ["must elect a leader", "A majority is there. Requests wait for the election."],
  stalled: ["cannot take writes", "No majority has disks that answer."],
  times_out: ["may time out", "A node or a link is too slow for the requests."],
  full: ["cannot take new data", "A disk is full. Reads and deletions still work."],
};

export function sentence(
  { nodes, groups, outages, findings }: Overview,
  history: History,
  now: number,
) {
  const silent = nodes.filter(({ state }) => state === "silent").map(({ id }) => id);
  const who = capital(named("node", silent));
  const verb = silent.length === 1 ? "does not answer" : "do not answer";
  const [outage] = outages;
  if (outage) {
    const [verdict, why] = OUTAGES[outage.condition];
    return caption(
      html`${harm(outage.groups)} ${verdict}.`,
      silent.length ? `${who} ${verb}. ${why}` : why,
    );
  }

  const size = groups.filter(({ id }) => id !== "map").length;
  const allServe = size === 1 ? "The group serves" : `All ${count(size, "group")} serve`;
  if (silent.length) {
    const heard = Math.max(...silent.map((id) => history.heard.get(id) ?? 0));
    const since = heard ? `for ${age(now - heard)}` : "since this page was opened";
    return caption(
      html`${harm(who)} ${verb}. ${allServe}.`,
      `There has been no answer ${since}. Every group still has a majority and a leader.`,
    );
  }

  const problems = problemsOf(findings);
  const problem = problems.at(-1);
  if (problem) {
    return caption(
      `${allServe}, but ${count(problems.length, "finding needs", "findings need")} attention.`,
      prose(`${problem.place}: ${problem.found}`),
    );
  }
  const moves = findings.find(({ check }) => check === "moves");
  return caption(
    groups.some(isMoving) ? `${allServe} while replicas move.` : `${allServe}.`,
    html`Every node answers. ${moves && prose(moves.found)}`,
  );
}
