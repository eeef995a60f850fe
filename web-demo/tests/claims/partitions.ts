/** The Raft lesson's claims about partitions, retries and timeouts. */

import { deepEqual as same, ok } from "node:assert/strict";

import found from "../../src/lessons/found.json";
import { node } from "../../src/lessons/step";
import { open } from "../../tools/engine";
import {
  always,
  BACKGROUND,
  sequence,
  when,
  type Claims,
  type Evidence,
  type Frame,
} from "./evidence";
import {
  acts,
  contents,
  distinct,
  FIVE,
  happened,
  leaders,
  logging,
  on,
  routes,
  stored,
  storing,
  those,
  without,
  written,
} from "./queries";

const { first, heir, partner, third, clips } = found.raft;
const SMALL = [partner, heir].sort();
const LARGE = without(FIVE, ...SMALL);

const isSplit = ({ cuts }: Frame) =>
  cuts.length === 12 && cuts.every(([from, to]) => SMALL.includes(from) !== SMALL.includes(to));
/** Whether the write of x = 99 has had no response. */
const isPending = ({ events }: Frame) =>
  !events.some(
    ({ what }) => what.kind === "failed" || (what.kind === "written" && what.value === 99),
  );
const failures = ({ events }: Pick<Frame, "events">) =>
  events.flatMap(({ what }) => (what.kind === "failed" ? [what] : []));
const sixth = (frame: Frame, id: number) => node(frame, id).log[5]?.slice(2).join(" ");
const commitsNothing = ({ onwards }: Evidence) =>
  always(
    onwards.filter((it) => node(it, heir).term === 2),
    (it) => node(it, heir).commit,
    5,
  );

export const partitions: Claims = {
  "A partition": {
    says: {
      "cannot commit": commitsNothing,
      "only one follower": ({ acted }) =>
        always(acted, (it) => [isSplit(it), leaders(it)], [true, [heir]]),
      "You send it x = 99": ({ during }) => ok(acts(during).includes(`set.${heir}.0.99`)),
      "your request waits": ({ during, end }) => {
        same(logging(end, /x = 99/, "open"), SMALL);
        always(during, (it) => [storing(it, 30), isPending(it)], [FIVE, true]);
      },
    },
    fact: () => `“x = 99” is in 2 of 5 logs. x = 30 on ${on(FIVE)}.`,
  },
  "Two leaders": {
    says: {
      [`elects node ${third}`]: ({ end }) => same(without(leaders(end), ...SMALL), [third]),
      "their own election": ({ during, end }) => {
        always(during, isSplit, true);
        same(
          those(end, (it) => it.voted_for === third),
          LARGE,
        );
      },
      "still believes": ({ during }) => always(during, (it) => node(it, heir).role, "leader"),
      "cannot commit anything": commitsNothing,
    },
    fact: () => [`Node ${heir} leads term 2.`, `Node ${third} leads term 3.`].sort().join(" "),
  },
  "A conflict": {
    says: {
      "the logs disagree": ({ during }) =>
        always(during, (it) => contents(it)[heir - 1] === contents(it)[third - 1], false),
      "which commits it": ({ during, end }) =>
        same(
          [acts(during), written(during), logging(end, /x = 50/, "committed")],
          [[`set.${third}.0.50`], [50], LARGE],
        ),
      "Entry 6": ({ during, end }) => {
        always(during, (it) => [heir, third].map((id) => node(it, id).log[5]?.[3]), [
          "x = 99",
          "no-op",
        ]);
        same(logging(end, /x = 99/, "conflicting"), SMALL);
      },
      // It stays in its term, so no newer leader has deposed it.
      "steps down": ({ during }) =>
        same(
          sequence(during, (it) => `${node(it, heir).role} ${node(it, heir).term}`),
          ["leader 2", "follower 2"],
        ),
    },
    fact: (end) => `The log conflicts on ${on(SMALL)}. ${stored(end)}`,
  },
  "Log repair": {
    says: {
      "The network heals": ({ acted, end }) => {
        always(acted, (it) => it.cuts, []);
        same([distinct(contents(end)).length, logging(end, /x = 99/)], [1, []]);
      },
      "discard their entry 6": ({ during }) =>
        same(
          happened(during, "truncated")
            .map((it) => [it.node, it.from])
            .sort(),
          SMALL.map((id) => [id, 6]),
        ),
      "never committed": ({ onwards, after }) => {
        for (const id of FIVE) {
          always(onwards, (it) => sixth(it, id) === "committed x = 99", false);
          always(after, (it) => sixth(it, id), "committed no-op");
        }
      },
      "still waiting": ({ during }) => always(during, isPending, true),
    },
    fact: () => `No log conflicts. x = 50 on ${on(FIVE)}.`,
  },
  "A retry": {
    says: {
      "still succeeds": ({ start, after }) => {
        same(logging(start, /x = 99/), []);
        always(after, (it) => storing(it, 99), FIVE);
      },
      "forwards your request": ({ during }) =>
        same([routes(during, "call"), acts(during)], [[`${heir}>${third}`], []]),
      "as a new entry": ({ after }) =>
        always(after, (it) => node(it, third).log.slice(6, 8), [
          [7, 3, "committed", "x = 50"],
          [8, 3, "committed", "x = 99"],
        ]),
      "Only then": ({ during }) => {
        always(
          during.filter(({ commit }) => commit < 8),
          isPending,
          true,
        );
        same(written(during), [99]);
      },
    },
    fact: () => `“x = 99” is in 5 of 5 logs. x = 99 on ${on(FIVE)}.`,
  },
  "A timeout": {
    says: {
      "If the partition lasts longer": ({ during }) =>
        always(during.filter(isPending), isSplit, true),
      "after two seconds": ({ during }) => {
        const [failure] = happened(during, "failed");
        ok(failure?.maybe_applied && Math.abs(failure.at - clips.partition.from - 2_000) < 100);
      },
      "the entry is discarded": ({ after }) =>
        always(after, (it) => [it.cuts, logging(it, /x = 99/)], [[], []]),
      "x stays at 50": ({ onwards, after }) => {
        always(onwards, (it) => storing(it, 99), []);
        always(after, (it) => storing(it, 50), FIVE);
      },
      "moves leadership back": ({ during, end }) =>
        same([routes(during, "take_over"), leaders(end)], [[`${third}>${first}`], [first]]),
    },
    fact: () => `“x = 99” is in 0 of 5 logs. x = 50 on ${on(FIVE)}.`,
  },
  "An unknown outcome": {
    says: {
      "does not mean that the write failed": ({ after }) =>
        always(after, (it) => storing(it, 99), LARGE),
      "just after x = 99 reaches": ({ during }) =>
        same(logging(when(during, isSplit), /x = 99/, "open"), FIVE),
      "the same timeout": ({ end, onwards }) =>
        same(
          [failures(end), written(onwards)],
          [failures(open(clips.timeout.run).frameAt(clips.timeout.to)), []],
        ),
      "the outcome is unknown": ({ last }) =>
        same(
          failures(last).map((it) => it.maybe_applied),
          [true],
        ),
    },
    fact: (end) => `“x = 99” is in 5 of 5 logs. ${stored(end)}`,
  },
  "Names in the paper": {
    says: {
      "That is Raft": BACKGROUND,
      "names used in the paper": BACKGROUND,
      "after the successful retry": ({ end, after }) => {
        same(leaders(end), [third]);
        always(after, (it) => storing(it, 99), FIVE);
      },
      "currentTerm and votedFor": ({ end }) =>
        same([node(end, third).term, node(end, third).voted_for], [3, third]),
      "commitIndex and lastApplied": ({ end }) =>
        same([node(end, third).commit, node(end, third).applied], [8, 8]),
      "For each follower": ({ end }) =>
        same(
          node(end, third).peers,
          without(FIVE, third).map((id) => [id, 9, 8]),
        ),
    },
    fact: () => `Node ${third} leads term 3. x = 99 on ${on(FIVE)}.`,
  },
};
