/** The SWIM lesson's claims. */

import { deepEqual as same, ok } from "node:assert/strict";

import found from "../../src/lessons/found.json";
import { node } from "../../src/lessons/step";
import { always, BACKGROUND, sequence, when, type Claims, type Frame } from "./evidence";
import { distinct, down, FIVE, happened, on, routes, sent, those, without } from "./queries";

const { prober, target } = found.swim;
const OTHERS = without(FIVE, target);
const HELPERS = without(OTHERS, prober);

const doubters = (frame: Frame) => those(frame, (it) => it.suspects.length + it.faulty.length);
const condemners = (frame: Frame) => those(frame, ({ faulty }) => faulty.includes(target));
const suspicions = (frames: readonly Frame[]) =>
  happened(frames, "suspects").filter(({ member }) => member === target);
const rumours = (frames: readonly Frame[], state: string) =>
  sent(frames, "rumour").filter((it) => it.member === target && it.state === state);
const pings = (frames: readonly Frame[], id: number) =>
  sent(frames, "ping").filter(({ from }) => from === id);
const allSay = (state: string) => () => `Node ${target} is ${state} according to ${on(OTHERS)}.`;

export const swim: Claims = {
  "Member lists": {
    says: {
      "Every node keeps a list": ({ end }) =>
        same(
          distinct(
            end.events.flatMap(({ node, what }) =>
              what.kind === "trusts" ? [`${node}.${what.member}`] : [],
            ),
          ).length,
          20,
        ),
      "would not scale": BACKGROUND,
      "a few messages per node per second": ({ onwards, start, last }) => {
        always(onwards, doubters, []);
        const total = (["ping", "ack", "gossip", "exchange"] as const).flatMap((kind) =>
          sent(onwards, kind),
        ).length;
        const rate = (1_000 * total) / FIVE.length / (last.at - start.at);
        ok(rate > 1 && rate < 5, String(rate));
      },
    },
    fact: () => "Nodes 1, 2, 3, 4 and 5 list all five as alive.",
  },
  "A probe": {
    says: {
      "Once per second": ({ onwards }) => {
        for (const id of FIVE) {
          const times = pings(onwards, id).map((it) => it.sent);
          same(
            distinct(times.slice(1).map((at, nth) => Math.round(at - (times[nth] ?? 0)))),
            [1_000],
          );
        }
      },
      "called a probe": BACKGROUND,
      "responds with an ack": ({ during }) =>
        ok(
          routes(during, "ping").includes(`${prober}>${target}`) &&
            routes(during, "ack").includes(`${target}>${prober}`),
        ),
      "a different node": ({ after }) => ok(HELPERS.includes(pings(after, prober)[0]?.to ?? 0)),
    },
    fact: allSay("alive"),
    hasFactThroughout: true,
  },
  "An indirect probe": {
    says: {
      "asks other nodes": ({ during }) =>
        ok(
          sent(during, "ping_req").filter((it) => it.from === prober && it.target === target)
            .length > 1,
        ),
      "the ping was lost": ({ onwards }) =>
        always(
          onwards,
          (it) => it.cuts.toSorted(),
          [
            [prober, target],
            [target, prober],
          ].sort(),
        ),
      "relay its ack": ({ during }) =>
        ok(
          HELPERS.some(
            (id) =>
              routes(during, "ping_req").includes(`${prober}>${id}`) &&
              routes(during, "ping").includes(`${id}>${target}`) &&
              routes(during, "ack").includes(`${id}>${prober}`),
          ),
        ),
      "does not cause a false alarm": ({ onwards }) => always(onwards, doubters, []),
    },
    fact: allSay("alive"),
    hasFactThroughout: true,
  },
  "A suspicion": {
    says: {
      "only suspected": ({ onwards }) => always(onwards, condemners, []),
      "freezes for two seconds": ({ start, acted, after }) => {
        always(acted, (it) => [those(it, ({ paused }) => paused), it.cuts], [[target], []]);
        ok(!sent(acted, "ack").some((it) => it.from === target && it.sent > start.at));
        ok(Math.abs(when(after, (it) => !node(it, target).paused).at - start.at - 2_000) < 30);
      },
      [`Node ${prober} cannot tell`]: ({ during }) =>
        same(
          suspicions(during).map((it) => [it.node, it.heard_from]),
          [[prober, null]],
        ),
    },
    fact: () =>
      `Node ${target} is alive according to ${on(HELPERS)}; suspect according to node ${prober}.`,
  },
  "A rumour": {
    says: {
      "suspicion spreads": ({ start, end }) =>
        same([doubters(start), doubters(end)], [[prober], OTHERS]),
      "passes it on": ({ onwards }) =>
        same(
          distinct(
            rumours(
              onwards.filter((it) => node(it, target).paused),
              "suspect",
            ).map(({ from }) => from),
          ),
          OTHERS,
        ),
      "none of their own probes": ({ during }) => {
        same(suspicions(during).length, 3);
        for (const it of suspicions(during))
          ok(routes(during, "rumour").includes(`${it.heard_from ?? 0}>${it.node}`));
      },
      "called gossip": BACKGROUND,
    },
    fact: allSay("suspect"),
  },
  "A refutation": {
    says: {
      "announces that it is alive": ({ during }) =>
        same(
          [sequence(during, (it) => node(it, target).paused), rumours(during, "alive")[0]?.from],
          [[true, false], target],
        ),
      "the rumour about itself": ({ during }) =>
        ok(rumours(during, "suspect").some(({ to }) => to === target)),
      "increments its incarnation": ({ during }) =>
        same(
          sequence(during, (it) => node(it, target).incarnation),
          [0, 1],
        ),
      "overrides all older ones": ({ during, end }) =>
        same(
          [
            distinct(
              happened(during, "trusts")
                .filter((it) => it.member === target && it.incarnation === 1)
                .map((it) => it.node),
            ),
            doubters(end),
          ],
          [OTHERS, []],
        ),
    },
    fact: allSay("alive"),
  },
  "A real failure": {
    says: {
      "cannot refute": ({ onwards }) => same(happened(onwards, "trusts"), []),
      "really crashes": ({ onwards }) => always(onwards.slice(1), down, [target]),
      "A probe fails": ({ during }) =>
        same(
          [suspicions(during)[0]?.heard_from, distinct(suspicions(during).map((it) => it.node))],
          [null, OTHERS],
        ),
      "After several seconds": ({ during, after }) => {
        ok(
          when(during, (it) => condemners(it).length).at -
            when(during, (it) => doubters(it).length).at >
            2_000,
        );
        always(after, condemners, OTHERS);
      },
    },
    fact: allSay("faulty"),
  },
};
