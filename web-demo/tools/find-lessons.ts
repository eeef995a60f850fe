/** Finds the runs and the times of the lessons, and writes `src/lessons/found.json`. */

import { writeFileSync } from "node:fs";

import { holders, ids, node, type Clip } from "../src/lessons/step";
import type { ClusterFrame, ClusterNode } from "../src/run/types";
import { open } from "./engine";

const SEEDS_MAX = 2_000;

/** This seed does not show what the lesson says. */
class Unfit extends Error {}

function require(holds: unknown): asserts holds {
  if (!holds) throw new Unfit();
}

/** Records a run while it is played forward, and cuts it into clips. */
class Take {
  readonly #frameAt;
  readonly #cuts: [name: string, from: number, to: number][] = [];
  #from: number;

  constructor(
    readonly query: string,
    public at: number,
    readonly acts: string[] = [],
  ) {
    this.#frameAt = open(query).frameAt;
    this.#from = at;
  }

  frame(group = 0, at = this.at) {
    return this.#frameAt(at, this.acts, null, group);
  }

  /** An act comes a moment after the last clip's end, which must not show it. */
  act(...acts: string[]) {
    this.at += 1;
    this.acts.push(...acts.map((act) => `${this.at}.${act}`));
    return this;
  }

  /** Goes to the first millisecond at which `holds`, or to the one before it. */
  until(span: number, holds: (frame: ClusterFrame) => unknown, { before = 0, stride = 1 } = {}) {
    const end = this.at + span;
    for (; !holds(this.frame()); this.at += stride) require(this.at < end);
    this.at -= before;
    return this;
  }

  wait(ms: number) {
    this.at += ms;
    return this;
  }

  /** Ends a clip. Without a name, the time since the last one is left out. */
  cut(name?: string) {
    if (name) this.#cuts.push([name, this.#from, this.at]);
    this.#from = this.at;
    return this;
  }

  get clips(): Record<string, Clip> {
    const run = `${this.query}${this.acts.length > 0 ? `&acts=${this.acts.join("_")}` : ""}`;
    return Object.fromEntries(this.#cuts.map(([name, from, to]) => [name, { run, from, to }]));
  }
}

function firstFit<T>(choices: readonly number[], attempt: (choice: number) => T): T {
  for (const choice of choices) {
    try {
      return attempt(choice);
    } catch (error) {
      if (!(error instanceof Unfit)) throw error;
    }
  }
  throw new Unfit("no seed shows a lesson; change its script");
}

/** The seeds in which a leader asks about a lock after the real 500 ms. */
const SEEDS = [...Array(SEEDS_MAX).keys()].filter((seed) => seed % 4 >= 2);

const inRole = (frame: ClusterFrame, wanted: ClusterNode["role"]) =>
  ids(frame, ({ role }) => role === wanted);
const has = (value: number) => (it: ClusterNode) => it.values.some((own) => own.value === value);
const answered = (value: number) => (frame: ClusterFrame) =>
  frame.events.some(({ what }) => what.kind === "written" && what.value === value);
const isLocked = (it: ClusterNode) => it.values.some(({ locked }) => locked);
const living = ({ nodes }: ClusterFrame) => nodes.filter(({ role }) => role !== "down");

function single() {
  const take = new Take("run=quiet&nodes=1&seed=2", 1_500);
  take.act("set.1.0.10").until(200, answered(10)).cut("value");
  take.act("set.1.0.20").until(200, answered(20)).cut("log");
  return take.clips;
}

function raft(seed: number) {
  const take = new Take(`run=quiet&seed=${seed}`, 1_000);
  const [first = 0] = inRole(take.frame(), "leader");
  require(first && take.frame().nodes.every(({ term }) => term === 1));
  take.act(`set.${first}.0.10`).wait(200).act(`set.${first}.0.20`).wait(300).cut().cut("leader");
  take.act(`set.${first}.0.30`).until(200, (it) => holders(it, "x = 30").length === 5);
  require(!take.frame().nodes.some(has(30)));
  take.cut("copies").until(100, (it) => has(30)(node(it, first)));
  require(node(take.frame(), first).peers.filter(([, , matched]) => matched === 4).length === 2);
  require(ids(take.until(100, answered(30)).frame(), has(30)).length === 1);
  take.cut("majority").until(200, (it) => it.nodes.every(has(30)));
  // It spans two heartbeats, in a run in which the leader lives on.
  const timer = { ...take.cut("heartbeat").clips.heartbeat, from: take.at, to: take.at + 330 };
  take.wait(130).cut().cut("term");

  take.act(`kill.${first}`).until(500, (it) => inRole(it, "pre_candidate").length, { before: 1 });
  take.cut("silence").wait(1);
  const [heir = 0] = inRole(take.frame(), "pre_candidate");
  const isAlone = (it: ClusterFrame) => require(inRole(it, "follower").length === 3);
  take.until(100, (it) => (isAlone(it), inRole(it, "candidate").length));
  take.cut("preVote").until(100, (it) => (isAlone(it), node(it, heir).role === "leader"));
  take.cut("election").act(`restart.${first}`);
  take.until(600, (it) => it.nodes.every((own) => own.commit === 5 && has(30)(own)));
  take.cut("comeback");
  // The first leader is the preferred one. On the small side it would get a handover.
  const partners = ids(take.frame(), ({ id }) => id !== first && id !== heir);
  const { clips, ...cast } = firstFit(partners, (partner) =>
    partition(new Take(take.query, take.at, [...take.acts]), heir, partner),
  );
  return { first, heir, ...cast, clips: { ...single(), ...take.clips, timer, ...clips } };
}

function partition(take: Take, heir: number, partner: number) {
  take.act(`split.${partner}.${heir}`, `set.${heir}.0.99`);
  take.until(150, (it) => node(it, heir).peers.some(([, , matched]) => matched === 6));
  require(holders(take.frame(), "x = 99").length === 2);
  const isThird = ({ role, term }: ClusterNode) => role === "leader" && term === 3;
  take.cut("partition").until(600, (it) => it.nodes.some(isThird));
  const [third = 0] = ids(take.frame(), isThird);
  require(node(take.frame(), heir).role === "leader");
  take.cut("rival").act(`set.${third}.0.50`);
  take.until(300, (it) => ids(it, has(50)).length === 3 && answered(50)(it));
  require(node(take.frame(), heir).role === "follower");
  take.cut("conflict").act("heal");
  take
    .until(1_000, (it) => it.nodes.every(has(50)))
    .cut("repair")
    .cut("names");
  require(take.frame().nodes.every(({ term, log }) => term === 3 && log.length === 7));
  return { partner, third, clips: take.clips };
}

function swim(seed: number) {
  const query = `run=quiet&seed=${seed}`;
  const calm = new Take(query, 2_900).cut("lists");
  const pings = (it: ClusterFrame) => it.messages.filter(({ items }) => items[0]?.kind === "ping");
  const [ping] = pings(calm.until(1_100, (it) => pings(it).length, { stride: 10 }).frame());
  require(ping && living(calm.frame()).every((it) => it.incarnation === 0));
  const { from: prober, to: target } = ping;
  const sent = Math.floor(ping.sent);
  calm
    .wait(sent - 3 - calm.at)
    .cut()
    .wait(76)
    .cut("probe");

  const cut = new Take(query, sent - 10).act(`cut.${prober}.${target}`, `cut.${target}.${prober}`);
  const asks = (it: ClusterFrame) =>
    it.messages.some(({ from, items }) => from === prober && items[0]?.kind === "ping_req");
  cut.wait(490).until(100, asks, { before: 5 }).cut().wait(150).cut("indirect");

  const take = new Take(query, sent - 10).act(`pause.${target}`);
  const suspecting = (it: ClusterFrame) => ids(it, ({ suspects }) => suspects.includes(target));
  take
    .wait(990)
    .until(100, (it) => suspecting(it).length)
    .cut("suspect");
  require(suspecting(take.frame()).join() === String(prober));
  take.until(900, (it) => suspecting(it).length === 4).cut("rumour");
  take.until(2_000, (it) => suspecting(it).length === 0, { stride: 5 }).cut("refutation");
  const isCondemned = (it: ClusterFrame) =>
    living(it).every(({ faulty }) => faulty.includes(target));
  take.act(`kill.${target}`).until(15_000, isCondemned, { stride: 100 }).cut("faulty");
  return { prober, target, clips: { ...calm.clips, ...cut.clips, ...take.clips } };
}

function transfer(seed: number) {
  const query = `run=bank&nodes=3&seed=${seed}`;
  const take = new Take(query, 2_000);
  const [coordinator = 0] = inRole(take.frame(), "leader");
  const [other = 0] = inRole(take.frame(1), "leader");
  require(coordinator && other && coordinator !== other);
  take.act(`set.${coordinator}.1.100`, `set.${other}.2.50`).wait(400).cut().cut("groups");
  take.act(`pay.${coordinator}.30`).until(100, (it) => it.calls.length === 0, { before: 1 });
  take.cut("request");
  take.until(300, (it) => isLocked(node(it, coordinator)) && isLocked(node(take.frame(1), other)));
  const [lockedAt, acts] = [take.at, [...take.acts]];
  take.cut("locks").until(200, (it) => holders(it, "commit").length === 3);
  require(take.frame().nodes.every(isLocked));
  take.cut("decision").act(`kill.${coordinator}`);
  take.until(100, (it) => it.events.some(({ what }) => what.kind === "failed")).cut("death");
  take.until(800, (it) => it.nodes.some(has(70)));
  const [heir = 0] = inRole(take.frame(), "leader");
  require(living(take.frame(1)).every(isLocked));
  const isAborted = (it: ClusterFrame) =>
    node(it, heir).log.some(([, , fate, content]) => content === "abort" && fate === "committed");
  take.cut("successor").until(1_000, isAborted);
  require(living(take.frame(1)).every(isLocked));
  take.cut("late").until(500, () => living(take.frame(1)).every(has(80)), { stride: 2 });
  take.cut("finish");

  const early = new Take(query, lockedAt, acts).act(`kill.${coordinator}`);
  const isFree = (it: ClusterFrame) => !it.nodes.some(isLocked) && it.at > lockedAt + 300;
  early.until(2_500, (it) => isFree(it) && isFree(early.frame(1)), { stride: 5 }).cut("abort");
  require(holders(early.frame(), "abort").length === 2);
  return { coordinator, heir, clips: { ...take.clips, ...early.clips } };
}

const found = {
  raft: firstFit(SEEDS, raft),
  swim: firstFit(SEEDS, swim),
  transfer: firstFit(SEEDS, transfer),
};
const path = new URL("../src/lessons/found.json", import.meta.url);
writeFileSync(path, `${JSON.stringify(found, null, 2)}\n`);
