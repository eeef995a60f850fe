/** Finds failing runs for `tests/faults.test.ts`, and writes `tests/fixtures/faults.json`. */

import { writeFileSync } from "node:fs";

import { corrected, explanation } from "../src/cluster/evidence";
import { NEVER } from "../src/run/goal";
import type { Broken, ClusterFrame } from "../src/run/types";
import { open } from "./engine";

const SEEDS_MAX = 500;
const SWARM = { run: "run=swarm", until: NEVER };

/** Mutants, each with an invariant that catches it. */
const INVARIANTS = {
  VoteNotDurable: "said-too-early",
  CommitsOldTerm: "committed-old-term",
  CommitsUnverified: "applied-another",
  CommitUnsynced: "durable-lost",
  FoundsUnasked: "passed-to-stranger",
  ReadsBeforeApplied: "stale-read",
  ExpiryByLocalClock: "replicas-differ",
  WatchSkipsAVersion: "watched-wrong",
  StepsMissEachOther: "outcomes-differ",
  GetIgnoresLock: "answered-wrong",
  WriteIgnoresLock: "not-serial",
};

/** A violation as the cluster view shows it. */
interface Fault {
  broken: Broken;
  frame: ClusterFrame;
  caption: string;
}

/** By query. Several searches try the same seeds of a mutant. */
const faults = new Map<string, Fault | undefined>();

function play(query: string, until: number): Fault | undefined {
  const { frameAt } = open(query);
  const { broken } = frameAt(until);
  if (!broken) return undefined;
  const group = broken.group ?? 0;
  const frame = corrected(frameAt(until, undefined, null, group), group);
  const past = frame.events.filter((event) => event.group === null || event.group === group);
  return { broken, frame, caption: explanation(frame, broken, group, past).join(" ") };
}

/** The first run in which `mutant` causes a fault that `fits`, with what the check has reported. */
function search(
  name: string,
  mutant: string,
  fits: (fault: Fault) => boolean,
  { run, until } = SWARM,
) {
  for (let seed = 1; seed <= SEEDS_MAX; seed++) {
    const query = `${run}&seed=${seed}&mutant=${mutant}`;
    if (!faults.has(query)) faults.set(query, play(query, until));
    const fault = faults.get(query);
    if (fault && fits(fault)) {
      console.log(name, query);
      const { invariant, nodes, entries } = fault.broken;
      return { query, invariant, nodes, entries };
    }
  }
  throw new Error(`no seed up to ${SEEDS_MAX} shows ${name}; try another mutant`);
}

const says = (pattern: RegExp) => (fault: Fault) => pattern.test(fault.caption);
const hasPlace = ({ group, nodes }: Broken) => group !== null || nodes.length > 0;

/** The fates of the entries in the log of the node that the check names. */
const fates = ({ frame, broken }: Fault) =>
  frame.nodes.find(({ id }) => id === broken.nodes[0])?.log.map(([, , fate]) => fate) ?? [];

const found = {
  invariants: Object.entries(INVARIANTS).map(([mutant, invariant]) =>
    search(invariant, mutant, ({ broken }) => broken.invariant === invariant && hasPlace(broken)),
  ),
  lostEntry: search(
    "one lost entry",
    "CommitUnsynced",
    (fault) =>
      fault.broken.group === 0 &&
      says(/ends at entry/)(fault) &&
      fates(fault).filter((fate) => fate === "unreadable").length === 1,
  ),
  lostTerm: search("a lost term", "CommitUnsynced", says(/it was in term.*It came back in term/)),
  removedReplica: search("a removed replica", "CommitUnsynced", says(/removed its replica/)),
  absentKey: search("a wrong response", "GetIgnoresLock", says(/“get .*absent.*none is marked/)),
  idleLeader: search("an idle leader", "NeverStepsBack", says(/has committed nothing/)),
  misapplied: search(
    "a wrong entry",
    "CommitsUnverified",
    (fault) => fault.broken.invariant === "applied-another",
  ),
  inMapGroup: search(
    "a fault in the map's group",
    "VotesTwice",
    ({ broken }) => broken.group === 1024 && broken.at > 2_300e6,
    { run: "acts=2100.kill.1", until: 5_000 },
  ),
};

const path = new URL("../tests/fixtures/faults.json", import.meta.url);
writeFileSync(path, `${JSON.stringify(found, null, 2)}\n`);
