/** Queries on frames, for the lessons' claims. */

import { named } from "../../src/kit/format";
import type { ClusterFrame, ClusterNode, Happening, MessageItem } from "../../src/run/types";

export const FIVE = [1, 2, 3, 4, 5];

export const without = (all: number[], ...some: number[]) => all.filter((id) => !some.includes(id));
export const on = (ids: number[]) => named("node", ids);
export const distinct = <T>(all: readonly T[]) => [...new Set(all)].sort();

export const those = ({ nodes }: ClusterFrame, holds: (node: ClusterNode) => unknown) =>
  nodes.filter(holds).map(({ id }) => id);
export const leaders = (frame: ClusterFrame) => those(frame, ({ role }) => role === "leader");
export const down = (frame: ClusterFrame) => those(frame, ({ role }) => role === "down");
export const storing = (frame: ClusterFrame, value: number, isLocked = false) =>
  those(frame, ({ values }) => values.some((it) => it.value === value && it.locked === isLocked));
export const logging = (frame: ClusterFrame, content: RegExp, fate?: string) =>
  those(frame, ({ log }) =>
    log.some((it) => content.test(it[3] ?? "") && it[2] === (fate ?? it[2])),
  );
export const contents = ({ nodes }: ClusterFrame) =>
  nodes.map(({ log }) => log.map((it) => it[3]).join("; "));

/** The events of group 0 and of no group, from after the first frame up to the last. */
export const happened = <Kind extends Happening["kind"]>(
  frames: readonly ClusterFrame[],
  kind: Kind,
) =>
  (frames.at(-1)?.events ?? [])
    .filter(({ at, group, what }) => at > (frames[0]?.at ?? 0) && !group && what.kind === kind)
    .map(({ at, node, what }) => ({ at, node, ...(what as Extract<Happening, { kind: Kind }>) }));
export const acts = (frames: readonly ClusterFrame[]) =>
  happened(frames, "acted").map(({ act }) => act);
export const written = (frames: readonly ClusterFrame[]) =>
  happened(frames, "written").map(({ value }) => value);

/** The message items in flight in any of the frames, each once, oldest first. */
export function sent<Kind extends MessageItem["kind"]>(
  frames: readonly ClusterFrame[],
  kind: Kind,
) {
  const messages = new Map(frames.flatMap((frame) => frame.messages).map((it) => [it.id, it]));
  return [...messages.values()]
    .sort((a, b) => a.sent - b.sent)
    .flatMap((message) =>
      message.items
        .filter((item) => item.kind === kind)
        .map((item) => ({ ...message, ...(item as Extract<MessageItem, { kind: Kind }>) })),
    );
}
export const routes = (frames: readonly ClusterFrame[], kind: MessageItem["kind"]) =>
  distinct(sent(frames, kind).map(({ from, to }) => `${from}>${to}`));

/** The stored values as the status line lists them. */
export function stored(frame: ClusterFrame) {
  const words = frame.nodes
    .flatMap(({ values }) => values)
    .map(
      ({ key, value, locked }) =>
        `${key} = ${value}${locked ? ", locked," : ""} on ${on(storing(frame, value, locked))}`,
    );
  return `${[...new Set(words)].join("; ")}.`;
}
