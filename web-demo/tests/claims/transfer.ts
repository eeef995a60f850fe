/** The transfer lesson's claims. */

import { deepEqual as same, ok } from "node:assert/strict";

import found from "../../src/lessons/found.json";
import { node } from "../../src/lessons/step";
import {
  always,
  BACKGROUND,
  record,
  sequence,
  when,
  type Claims,
  type Evidence,
  type Frame,
} from "./evidence";
import {
  contents,
  distinct,
  down,
  happened,
  leaders,
  logging,
  on,
  stored,
  storing,
  without,
} from "./queries";

const { coordinator, heir, clips } = found.transfer;
const THREE = [1, 2, 3];
const SURVIVORS = without(THREE, coordinator);
const RECORD = /^commit ada = 70, bob = 80$/;

const accounts = {
  fact: (frame: Frame) => `${stored(frame)} ${stored(frame.other)}`,
  hasFactThroughout: true,
} as const;
const unlocked = (frame: Frame, ada: number, bob: number) => [
  storing(frame, ada),
  storing(frame.other, bob),
];
const completes = ({ last }: Evidence) => same(unlocked(last, 70, 80), [SURVIVORS, SURVIVORS]);
const hidesHalfTransfer = ({ onwards }: Evidence) =>
  always(
    onwards,
    (it) =>
      [unlocked(it, 70, 50), unlocked(it, 100, 80)].some((pair) =>
        pair.every(({ length }) => length > 0),
      ),
    false,
  );
const staysDown = ({ onwards }: Evidence) => always(onwards.slice(1), down, [coordinator]);

export const transfer: Claims = {
  "Two groups": {
    says: {
      "More data": BACKGROUND,
      "only so many writes": BACKGROUND,
      "its own log and leader": ({ end }) =>
        same(distinct([end, end.other].flatMap(leaders)).length, 2),
      "Ada’s account is in group 0": ({ end }) =>
        same([end, end.other].map(stored), [
          `ada = 100 on ${on(THREE)}.`,
          `bob = 50 on ${on(THREE)}.`,
        ]),
    },
    ...accounts,
  },
  "A transaction": {
    says: {
      "Ada pays Bob 30": completes,
      "all-or-nothing": hidesHalfTransfer,
      "the leader of group 0": ({ acted }) =>
        always(acted, (it) => [it.calls.map(({ to }) => to), leaders(it)], [
          [coordinator],
          [coordinator],
        ]),
    },
    fact: () => `The coordinator is node ${coordinator}.`,
    hasFactThroughout: true,
  },
  Locks: {
    says: {
      "locks both accounts": ({ during, end }) => {
        always(during, (it) => logging(it, RECORD), []);
        ok(storing(end, 100, true).length > 0 && storing(end.other, 50, true).length > 0);
      },
      "survives a crash": ({ after }) =>
        always(
          after,
          (it) => [
            logging(it, /lock ada/, "committed"),
            logging(it.other, /lock bob/, "committed"),
          ],
          [THREE, THREE],
        ),
      "wait until the lock is released": ({ end }) => {
        const from = clips.death.to;
        const run = `${clips.locks.run}_${from}.set.${leaders(end.other).join()}.2.7`;
        const { onwards, last } = record({ run, from, to: from });
        const write = last.events.find(({ what }) => what.kind === "written" && what.value === 7);
        ok(
          write &&
            write.at > when(onwards, (it) => logging(it.other, /^finish/, "committed").length).at,
        );
      },
    },
    ...accounts,
  },
  "The commit record": {
    says: {
      "for both groups": completes,
      "both new balances": ({ end }) => same(logging(end, RECORD, "open"), THREE),
      "the transfer is final": ({ onwards }) =>
        same(
          sequence(onwards, (it) => node(it, heir).values[0]?.value),
          [100, 70],
        ),
    },
    fact: () => "The commit record is in 3 of 3 logs in group 0.",
  },
  "A crash": {
    says: {
      "coordinator crashes": staysDown,
      "you cannot know": ({ during, onwards }) => {
        always(during, (it) => logging(it.other, /^finish/), []);
        same(
          [
            happened(during, "failed").map((it) => it.maybe_applied),
            happened(onwards, "transferred"),
          ],
          [[true], []],
        );
      },
      "stay locked": ({ acted }) =>
        always(acted, (it) => [storing(it, 100, true), storing(it.other, 50, true)], [
          SURVIVORS,
          SURVIVORS,
        ]),
      "about half a second": ({ start, after }) =>
        ok(Math.abs(when(after, (it) => logging(it, /^abort/).length).at - start.at - 500) < 200),
    },
    ...accounts,
  },
  "A new leader": {
    says: {
      "has the commit record": ({ onwards }) =>
        always(onwards, (it) => logging(it, RECORD).includes(heir), true),
      "commits the entries it inherited": ({ end }) =>
        same([leaders(end), logging(end, RECORD, "committed")], [[heir], THREE]),
      "changes before Bob’s": ({ during, end }) => {
        same(storing(end, 70), [heir]);
        always(during, (it) => storing(it.other, 50, true), SURVIVORS);
      },
      "No client can see": hidesHalfTransfer,
    },
    ...accounts,
  },
  "Too late to abort": {
    says: {
      "too late": ({ after }) =>
        always(after, (it) => /commit.*abort/.test(contents(it)[heir - 1] ?? ""), true),
      "also a log entry": ({ end }) => same(logging(end, /^abort/, "committed"), SURVIVORS),
      "has no effect": (seen) => {
        always(seen.after, (it) => storing(it, 70), SURVIVORS);
        same(storing(seen.end.other, 50, true), SURVIVORS);
        completes(seen);
      },
    },
    ...accounts,
  },
  Completion: {
    says: {
      "completes the transfer": ({ after }) =>
        always(after, (it) => unlocked(it, 70, 80), [SURVIVORS, SURVIVORS]),
      "A finish entry": ({ end }) =>
        same(logging(end.other, /^finish bob = 80$/, "committed"), SURVIVORS),
      "is not needed": staysDown,
    },
    ...accounts,
  },
  "An earlier crash": {
    says: {
      "aborts the transfer": ({ end }) =>
        same([logging(end, /^abort/), logging(end.other, /^finish$/)], [SURVIVORS, SURVIVORS]),
      "crashes earlier": (seen) => {
        ok(seen.start.at < clips.death.from);
        staysDown(seen);
      },
      "no commit record": ({ onwards }) => always(onwards, (it) => logging(it, /^commit/), []),
      "neither balance changes": ({ onwards, after }) => {
        always(onwards, (it) => unlocked(it, 70, 80), [[], []]);
        always(after, (it) => unlocked(it, 100, 50), [SURVIVORS, SURVIVORS]);
      },
    },
    ...accounts,
  },
};
