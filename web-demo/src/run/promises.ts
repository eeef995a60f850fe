/** A broken promise in words. A check's name is short enough to mislead: `no-leader` allows an idle one. */

import { capital } from "../kit/format";
import type { Sentence } from "./telling";
import type { Broken } from "./types";

/** What went wrong, for each name in `norikv-sim`. */
export const BREACHES: Partial<Record<string, string>> = {
  "two-leaders": "two leaders in a term",
  "hard-state-went-back": "a vote or term undone",
  "log-mismatch": "the logs do not match",
  "applied-another": "a wrong entry applied",
  "outcomes-differ": "outcomes differ",
  "leader-incomplete": "a leader lacks an entry",
  "durable-lost": "durable state is lost",
  "said-too-early": "sent before it was stored",
  "lacks-what-it-promised": "a damaged replica acts",
  misuse: "the protocol was misused",
  "acknowledged-too-early": "acknowledged too early",
  "applied-twice": "applied twice",
  "stale-read": "stale read",
  "committed-old-term": "an old entry counted",
  "leader-overwrote": "a leader rewrote its log",
  "lease-overlaps": "a lease outlasts its term",
  "voted-twice": "voted twice",
  "unsafe-change": "an unsafe change of voters",
  "removed-member": "a member left too early",
  "begun-over-past": "a replica over old data",
  "stored-by-stranger": "a stranger took part",
  "passed-to-stranger": "entries crossed clusters",
  "elected-by-few": "elected by too few",
  "committed-by-few": "committed by too few",
  "no-leader": "no leader commits",
  unbounded: "too many tasks wait",
  "too-many-messages": "too many messages",
  "unknown-value": "a value nobody wrote",
  "unexpected-failure": "a good request failed",
  "cannot-open": "a node cannot start",
  halted: "a sound node halted",
  "not-converged": "no recovery after healing",
  "replicas-differ": "replicas differ",
  "watched-wrong": "a watch is wrong",
  "scanned-wrong": "a scan is wrong",
  "time-off": "a group’s time is wrong",
  outlived: "a value did not expire",
  "not-linearizable": "not linearizable",
  "health-too-good": "health is overstated",
  "unsafe-stop": "an unsafe stop allowed",
  "watch-incomplete": "a watch misses a write",
  mishandled: "an incident mishandled",
  "decided-wrong": "an outcome is wrong",
  "answered-wrong": "an answer is wrong",
  "expiry-missing": "an expiry has no event",
  outage: "a group does not serve",
  "outage-unreported": "an unreported outage",
  "forwarded-lost": "a call got no answer",
  "not-serial": "a transaction is broken",
};

const ANSWERS: Partial<Record<string, string>> = {
  Absent: "that the key is absent",
  Value: "a value",
  Page: "a page of keys",
};

export const breach = ({ invariant }: Broken) => BREACHES[invariant] ?? invariant;

export const accusation = (broken: Broken): Sentence => [
  `A promise was broken: ${breach(broken)}.`,
  // The card of the violation has the rest.
  wrongAnswer(broken) ??
    `${capital(broken.text.split("\n")[0] ?? "")}.`.replace(/(.{160}).+/, "$1…"),
];

/** The check prints the call and its answer as Rust values. */
function wrongAnswer({ text }: Broken) {
  const [, answer, details = "", call, fields = ""] =
    /^the log does not explain the answer (\w+)(.*) to (\w+)\((.*)/.exec(text) ?? [];
  if (!answer || !call) return undefined;
  const spaced = (name: string) => name.replace(/\B[A-Z]/g, " $&").toLowerCase();
  const key = /^\w+ \{ key: b"((?:[^"\\]|\\.)*)"/.exec(fields)?.[1];
  const failure = answer === "Failure" && /kind: (\w+)/.exec(details)?.[1];
  const got = failure
    ? `the error “${spaced(failure)}”`
    : (ANSWERS[answer] ?? `“${spaced(answer)}”`);
  return `A client called “${spaced(call)}${key ? ` ${key}` : ""}”. The answer was ${got}, which the committed log does not explain.`;
}
