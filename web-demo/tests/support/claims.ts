/** What each step of the lessons claims, as assertions on the engine, and the fact at its end. */

import { deepEqual as same, notDeepEqual, ok } from "node:assert/strict";

import { named } from "../../src/kit/format";
import found from "../../src/lessons/found.json";
import type {
  ClusterFrame,
  ClusterNode,
  MessageItem,
  PeerMessage,
  RunEvent,
} from "../../src/run/types";

export interface Evidence {
  readonly start: ClusterFrame;
  readonly end: ClusterFrame;
  /** Group 1 at the end. */
  readonly other: ClusterFrame;
  /** Group 0 during a step that draws messages. */
  readonly frames: readonly ClusterFrame[];
  /** The messages of group 0 and of gossip during the step. */
  readonly messages: readonly PeerMessage[];
  readonly news: readonly RunEvent[];
}

interface Claim {
  holds(seen: Evidence): void;
  fact(seen: Evidence): string;
}

const { first, heir, partner, third } = found.raft;
const { prober, target } = found.swim;
const { coordinator, heir: successor } = found.transfer;
const FIVE = [1, 2, 3, 4, 5];
const THREE = [1, 2, 3];

const without = (all: number[], ...some: number[]) => all.filter((id) => !some.includes(id));
const on = (ids: number[]) => named("node", ids);
const those = ({ nodes }: ClusterFrame, holds: (node: ClusterNode) => unknown) =>
  nodes.filter(holds).map(({ id }) => id);
const leaders = (frame: ClusterFrame) => those(frame, ({ role }) => role === "leader");
const storing = (frame: ClusterFrame, value: number, isLocked = false) =>
  those(frame, ({ values }) => values.some((it) => it.value === value && it.locked === isLocked));
const logging = (frame: ClusterFrame, content: RegExp, fate?: string) =>
  those(frame, ({ log }) =>
    log.some((it) => content.test(it[3] ?? "") && it[2] === (fate ?? it[2])),
  );
const contents = ({ nodes }: ClusterFrame) =>
  nodes.map(({ log }) => log.map((it) => it[3]).join("; "));
const happened = ({ news }: Evidence, kind: RunEvent["what"]["kind"]) =>
  news.filter(({ what }) => what.kind === kind);
const routes = ({ messages }: Evidence, kind: MessageItem["kind"]) =>
  messages
    .filter(({ items }) => items.some((it) => it.kind === kind))
    .map(({ from, to }) => `${from}>${to}`);
const suspicions = ({ news }: Evidence) =>
  news.flatMap(({ node, what }) =>
    what.kind === "suspects" && what.member === target ? [{ node, ...what }] : [],
  );

/** Of entry 4, as far as the first leader knows. */
const copies = (frame?: ClusterFrame) =>
  1 + (frame?.nodes[first - 1]?.peers.filter((peer) => peer[2] === 4).length ?? 0);

function leastTimer({ end }: Evidence) {
  const expiry = ({ timer }: ClusterNode) => timer?.[1] ?? Infinity;
  const next = end.nodes.reduce((one, other) => (expiry(other) < expiry(one) ? other : one));
  return `The timer of node ${next.id} has the least left: ${Math.round(expiry(next) - end.at)} ms.`;
}

/** The balances of the living nodes, in the order in which they first occur. */
function accounts({ end, other }: Evidence) {
  const parts = [end, other].map((frame) => {
    const all = frame.nodes.flatMap(({ values }) => values);
    const words = all.map(
      ({ key, value, locked }) =>
        `${key} = ${value}${locked ? ", locked," : ""} on ${on(storing(frame, value, locked))}`,
    );
    return [...new Set(words)].join("; ");
  });
  return `${parts.join(". ")}.`;
}

const OTHERS = without(FIVE, target);
const allAlive = () => `Node ${target} is alive to ${on(OTHERS)}.`;
const SMALL = [partner, heir].sort();
const SURVIVORS = without(THREE, coordinator);

export const CLAIMS: Partial<Record<string, Claim>> = {
  "A value": {
    holds(seen) {
      same([seen.end.nodes.length, storing(seen.start, 10), storing(seen.end, 10)], [1, [], [1]]);
      same(happened(seen, "written").length, 1);
    },
    fact: () => "x = 10 on node 1.",
  },
  "A log": {
    holds: ({ end }) => same(contents(end), ["members; x = 10; x = 20"]),
    fact: () => "The log has 3 entries. x = 20 on node 1.",
  },
  "A leader": {
    holds({ end }) {
      same(
        [leaders(end), those(end, ({ role }) => role === "follower")],
        [[first], without(FIVE, first)],
      );
      same(new Set(contents(end)), new Set(["members; x = 10; x = 20"]));
    },
    fact: () => `The leader is node ${first}. x = 20 on ${on(FIVE)}.`,
  },
  Copies: {
    holds(seen) {
      same([logging(seen.end, /x = 30/, "open"), storing(seen.end, 20)], [FIVE, FIVE]);
      for (const id of without(FIVE, first)) ok(routes(seen, "entries").includes(`${first}>${id}`));
    },
    fact: () => `“x = 30” is in 5 of 5 logs. x = 20 on ${on(FIVE)}.`,
  },
  "A majority": {
    holds(seen) {
      const { end, frames } = seen;
      same([logging(end, /x = 30/, "committed"), storing(end, 30)], [FIVE, [first]]);
      same(copies(frames.find(({ commit }) => commit === 4)), 3);
      same(happened(seen, "written").length, 1);
    },
    fact: ({ end }) =>
      `The leader knows of ${copies(end)} copies. Three were enough: “x = 30” is committed.`,
  },
  Heartbeats: {
    holds({ end, messages }) {
      same(
        those(end, ({ commit }) => commit === 4),
        FIVE,
      );
      ok(
        messages.some(({ items }) =>
          items.some((it) => it.kind === "heartbeat" && it.commit === 4),
        ),
      );
    },
    fact: () => `x = 30 on ${on(FIVE)}.`,
  },
  Timers: {
    holds({ start, end, messages }) {
      const timers = end.nodes.flatMap(({ timer }) => (timer ? [timer] : []));
      same(timers.filter(([since]) => since > start.at).length, 4);
      ok(new Set(timers.map(([since, until]) => Math.round(until - since))).size > 1);
      const beats = messages.filter(({ items }) => items.some(({ kind }) => kind === "heartbeat"));
      const [one = 0, next = 0] = [...new Set(beats.map(({ sent }) => Math.round(sent)))].sort();
      ok(next > one && next - one <= 250);
    },
    fact: leastTimer,
  },
  "A term": {
    holds: ({ end }) =>
      same(
        those(end, ({ term, log }) => term === 1 && log.every((it) => it[1] === 1)),
        FIVE,
      ),
    fact: () => `Node ${first} leads term 1.`,
  },
  Silence: {
    holds(seen) {
      same([those(seen.end, ({ role }) => role === "down"), leaders(seen.end)], [[first], []]);
      ok(leastTimer(seen).includes(`node ${heir} `));
    },
    fact: leastTimer,
  },
  "A pre-vote": {
    holds(seen) {
      same(
        those(seen.end, ({ role, term }) => role === "candidate" && term === 2),
        [heir],
      );
      const consents = seen.messages.filter(
        ({ to, arrives, items }) =>
          to === heir &&
          arrives <= seen.end.at &&
          items.some((it) => it.kind === "pre_vote_reply" && it.granted),
      );
      ok(new Set(consents.map(({ from }) => from)).size >= 2);
    },
    fact: () => `3 of 5 would vote for node ${heir}: a majority. It is now a candidate.`,
  },
  "An election": {
    holds({ end }) {
      same([leaders(end), end.nodes[heir - 1]?.term], [[heir], 2]);
      ok(logging(end, /x = 30/, "committed").includes(heir));
    },
    fact: () =>
      `N${on(without(FIVE, first)).slice(1)} voted for node ${heir}. Node ${heir} leads term 2.`,
  },
  "The return": {
    holds({ end }) {
      same(logging(end, /no-op/, "committed"), FIVE);
      same([end.nodes[first - 1]?.role, end.nodes[first - 1]?.term], ["follower", 2]);
    },
    fact: () => `Node ${heir} leads term 2. x = 30 on ${on(FIVE)}.`,
  },
  "A partition": {
    holds(seen) {
      same([leaders(seen.end), logging(seen.end, /x = 99/, "open")], [[heir], SMALL]);
      same([seen.end.cuts.length, happened(seen, "written")], [12, []]);
    },
    fact: () => `“x = 99” is in 2 of 5 logs. x = 30 on ${on(FIVE)}.`,
  },
  "Two leaders": {
    holds({ end }) {
      same([leaders(end), end.nodes[heir - 1]?.term], [[heir, third].sort(), 2]);
      ok(!SMALL.includes(third));
    },
    fact: () => [`Node ${heir} leads term 2.`, `Node ${third} leads term 3.`].sort().join(" "),
  },
  "A conflict": {
    holds({ start, end }) {
      // It stays in its term, so no newer leader has deposed it.
      same(
        [start, end].map(({ nodes }) => [nodes[heir - 1]?.role, nodes[heir - 1]?.term]),
        [
          ["leader", 2],
          ["follower", 2],
        ],
      );
      same(logging(end, /x = 99/, "conflicting"), SMALL);
      same(logging(end, /x = 50/, "committed"), without(FIVE, ...SMALL));
      same(
        [heir, third].map((id) => end.nodes[id - 1]?.log[5]?.[3]),
        ["x = 99", "no-op"],
      );
    },
    fact() {
      const sides = [`x = 30 on ${on(SMALL)}`, `x = 50 on ${on(without(FIVE, ...SMALL))}`];
      return `The log conflicts on ${on(SMALL)}. ${(SMALL.includes(1) ? sides : sides.reverse()).join("; ")}.`;
    },
  },
  "The repair": {
    holds(seen) {
      same(
        happened(seen, "truncated")
          .map(({ node }) => node)
          .sort(),
        SMALL,
      );
      same([new Set(contents(seen.end)).size, logging(seen.end, /x = 99/)], [1, []]);
      ok(!seen.end.events.some(({ what }) => what.kind === "written" && what.value === 99));
    },
    fact: () => `No log conflicts. x = 50 on ${on(FIVE)}.`,
  },
  "The paper’s names": {
    holds({ end }) {
      const { commit, applied, peers = [] } = end.nodes[third - 1] ?? {};
      same([commit, applied, peers.map(([, next]) => next)], [7, 7, [8, 8, 8, 8]]);
    },
    fact: () => `Node ${third} leads term 3. x = 50 on ${on(FIVE)}.`,
  },

  Lists: {
    holds({ end }) {
      const trusts = end.events.flatMap(({ node, what }) =>
        what.kind === "trusts" ? [`${node}.${what.member}`] : [],
      );
      same(new Set(trusts).size, 20);
    },
    fact: () => "Nodes 1, 2, 3, 4 and 5 list all five as alive.",
  },
  "A probe": {
    holds: (seen) =>
      ok(
        routes(seen, "ping").includes(`${prober}>${target}`) &&
          routes(seen, "ack").includes(`${target}>${prober}`),
      ),
    fact: allAlive,
  },
  "An indirect probe": {
    holds(seen) {
      ok(seen.start.cuts.some(([from, to]) => from === prober && to === target));
      const helps = (id: number) =>
        routes(seen, "ping_req").includes(`${prober}>${id}`) &&
        routes(seen, "ping").includes(`${id}>${target}`) &&
        routes(seen, "ack").includes(`${id}>${prober}`);
      ok(without(OTHERS, prober).some(helps));
    },
    fact: allAlive,
  },
  "A suspicion": {
    holds(seen) {
      same([those(seen.end, ({ paused }) => paused), seen.end.cuts], [[target], []]);
      same(
        suspicions(seen).map(({ node, heard_from }) => [node, heard_from]),
        [[prober, null]],
      );
    },
    fact: () =>
      `Node ${target} is alive to ${on(without(OTHERS, prober))}; suspect to node ${prober}.`,
  },
  "A rumour": {
    holds(seen) {
      same(suspicions(seen).length, 3);
      for (const { node, heard_from } of suspicions(seen))
        ok(routes(seen, "rumour").includes(`${heard_from ?? 0}>${node}`));
    },
    fact: () => `Node ${target} is suspect to ${on(OTHERS)}.`,
  },
  "A refutation": {
    holds: ({ start, end }) =>
      same(
        [start, end].map((frame) => those(frame, ({ incarnation }) => incarnation === 1)),
        [[], [target]],
      ),
    fact: allAlive,
  },
  "A verdict": {
    holds(seen) {
      same(
        those(seen.end, ({ role }) => role === "down"),
        [target],
      );
      const [suspected, condemned] = [happened(seen, "suspects")[0], happened(seen, "condemns")[0]];
      ok(suspected && condemned && condemned.at - suspected.at > 2_000);
    },
    fact: () => `Node ${target} is faulty to ${on(OTHERS)}.`,
  },

  "Two groups": {
    holds({ end, other }) {
      same([storing(end, 100), storing(other, 50)], [THREE, THREE]);
      notDeepEqual(leaders(end), leaders(other));
    },
    fact: () => `ada = 100 on ${on(THREE)}. bob = 50 on ${on(THREE)}.`,
  },
  "A transaction": {
    holds: ({ end }) =>
      same([end.calls.map(({ to }) => to), leaders(end)], [[coordinator], [coordinator]]),
    fact: () => `The coordinator is node ${coordinator}.`,
  },
  Locks: {
    holds({ end, other }) {
      same(
        [logging(end, /lock ada/, "committed"), logging(other, /lock bob/, "committed")],
        [THREE, THREE],
      );
      ok(storing(end, 100, true).length > 0 && storing(other, 50, true).length > 0);
    },
    fact: accounts,
  },
  "The decision": {
    holds: ({ end }) => same(logging(end, /^commit ada = 70, bob = 80$/, "open"), THREE),
    fact: () => "The decision is in 3 of 3 logs of group 0.",
  },
  "The crash": {
    holds(seen) {
      same([storing(seen.end, 100, true), storing(seen.other, 50, true)], [SURVIVORS, SURVIVORS]);
      ok(seen.news.some(({ what }) => what.kind === "failed" && what.maybe_applied));
    },
    fact: () => `ada = 100, locked, on ${on(SURVIVORS)}. bob = 50, locked, on ${on(SURVIVORS)}.`,
  },
  "A successor": {
    holds({ end, other }) {
      same(
        [leaders(end), storing(end, 70), storing(other, 50, true)],
        [[successor], [successor], SURVIVORS],
      );
      same(logging(end, /^commit/, "committed"), THREE);
    },
    fact: accounts,
  },
  "Too late to abort": {
    holds({ end, other }) {
      ok(/commit.*abort/.test(contents(end)[successor - 1] ?? ""));
      same(logging(end, /^abort/, "committed"), SURVIVORS);
      same([storing(end, 70), storing(other, 50, true)], [SURVIVORS, SURVIVORS]);
    },
    fact: accounts,
  },
  "The finish": {
    holds({ end, other }) {
      same(logging(other, /^finish bob = 80$/, "committed"), SURVIVORS);
      same(
        those(end, ({ role }) => role === "down"),
        [coordinator],
      );
    },
    fact: () => `ada = 70 on ${on(SURVIVORS)}. bob = 80 on ${on(SURVIVORS)}.`,
  },
  "An earlier crash": {
    holds: ({ end, other }) =>
      same(
        [logging(end, /^commit/), logging(end, /^abort/), logging(other, /^finish$/)],
        [[], SURVIVORS, SURVIVORS],
      ),
    fact: () => `ada = 100 on ${on(SURVIVORS)}. bob = 50 on ${on(SURVIVORS)}.`,
  },
};
