/** The Raft lesson's claims about logs and replication. */

import { deepEqual as same, ok } from "node:assert/strict";

import found from "../../src/lessons/found.json";
import { node } from "../../src/lessons/step";
import { always, BACKGROUND, sequence, type Claims, type Frame } from "./evidence";
import {
  acts,
  contents,
  distinct,
  FIVE,
  logging,
  on,
  routes,
  sent,
  stored,
  storing,
  those,
  without,
  written,
} from "./queries";

const { first, lagging } = found.raft;
const FOLLOWERS = without(FIVE, first);
const REACHED = without(FIVE, ...lagging);

/** The copies of x = 30 that the leader knows of. */
const copies = (frame: Frame) =>
  1 + node(frame, first).peers.filter((peer) => peer[2] === 4).length;

export const replication: Claims = {
  "A value": {
    says: {
      "stores a value": ({ start, end }) => same([storing(start, 10), storing(end, 10)], [[], [1]]),
      "to a single server": ({ during, end }) =>
        same([acts(during), end.nodes.length], [["set.1.0.10"], 1]),
      "and responds": ({ during }) => same(written(during), [10]),
      "This lesson builds up": BACKGROUND,
    },
    fact: () => "x = 10 on node 1.",
  },
  "A log": {
    says: {
      "written to a log first": ({ onwards }) =>
        always(onwards, (it) => node(it, 1).applied <= node(it, 1).durable, true),
      "on disk": ({ after }) => always(after, (it) => node(it, 1).durable, 3),
      "in order": ({ onwards }) =>
        same(
          sequence(onwards, (it) => node(it, 1).values[0]?.value),
          [10, 20],
        ),
      "The first entry": ({ after }) => always(after, contents, ["members; x = 10; x = 20"]),
    },
    fact: () => "The log has 3 entries. x = 20 on node 1.",
  },
  "A leader": {
    says: {
      "five keep the same log": ({ end }) =>
        same(
          contents(end),
          FIVE.map(() => "members; x = 10; x = 20"),
        ),
      "identical values": ({ end }) => same(storing(end, 20), FIVE),
      "only one node creates": ({ onwards }) =>
        same(
          distinct(
            sent(onwards, "entries")
              .filter(({ term }) => term === 1)
              .map(({ from }) => from),
          ),
          [first],
        ),
      "Every other node": ({ end }) =>
        same(
          those(end, ({ role }) => role === "follower"),
          FOLLOWERS,
        ),
    },
    fact: () => `The leader is node ${first}. x = 20 on ${on(FIVE)}.`,
  },
  Replication: {
    says: {
      "copies each entry": ({ onwards }) => {
        for (const id of FOLLOWERS) ok(routes(onwards, "entries").includes(`${first}>${id}`));
      },
      "You send x = 30": ({ during }) => ok(acts(during).includes(`set.${first}.0.30`)),
      "only two followers": ({ acted, end }) => {
        always(
          acted,
          (it) => it.cuts,
          lagging.map((id) => [first, id]),
        );
        same(logging(end, /x = 30/, "open"), REACHED);
      },
      "No value changes yet": ({ during }) =>
        always(during, (it) => [storing(it, 20), copies(it)], [FIVE, 1]),
    },
    fact: () => `“x = 30” is in 3 of 5 logs. x = 20 on ${on(FIVE)}.`,
  },
  "A majority": {
    says: {
      "Three copies out of five": ({ during }) =>
        always(during, (it) => logging(it, /x = 30/).length, 3),
      "waits only for a majority": ({ during }) =>
        always(during, (it) => (it.commit === 4) === (copies(it) === 3), true),
      "applies it and responds": ({ during, end, after }) => {
        same([storing(end, 30), written(during)], [[first], [30]]);
        always(after, (it) => logging(it, /x = 30/, "committed").length >= 3, true);
      },
    },
    fact: (frame) =>
      `The leader knows of ${["1 copy. “x = 30” is not yet", "2 copies. “x = 30” is not yet", "3 copies. That is a majority, so “x = 30” is"][copies(frame) - 1] ?? ""} committed.`,
    hasFactThroughout: true,
  },
  Heartbeats: {
    says: {
      "catch up": ({ start, end }) => same([storing(start, 30), storing(end, 30)], [[first], FIVE]),
      "Several times per second": ({ during, onwards }) => {
        ok(sent(during, "heartbeat").some(({ commit }) => commit === 4));
        const beats = sent(onwards, "heartbeat").filter(
          ({ term, to }) => term === 1 && to === REACHED[1],
        );
        ok(
          beats.length > 1 &&
            beats.every((it, nth) => it.sent - (beats[nth - 1] ?? it).sent <= 250),
        );
      },
      "then apply": ({ during, end }) => {
        always(during, (it) => those(it, ({ applied, commit }) => applied > commit), []);
        same(
          those(end, ({ applied }) => applied === 4),
          FIVE,
        );
      },
      "the entry they missed": ({ acted }) => {
        always(acted, (it) => it.cuts, []);
        same(
          routes(acted, "entries"),
          lagging.map((id) => `${first}>${id}`),
        );
      },
    },
    fact: stored,
    hasFactThroughout: true,
  },
};
