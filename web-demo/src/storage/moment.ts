/** What the parts of the view draw from, and what they can ask for. */

import type { StoreChange, StoreEvent, StoreFrame } from "../../pkg/slim/norikv_web.js";
import { count } from "../kit/format";

export interface Moment {
  readonly frame: StoreFrame;
  readonly keys: readonly string[];
  /** The events so far. */
  readonly past: readonly StoreEvent[];
  /** "table-12", "record-700", or empty. */
  readonly selected: string;
  readonly select: (name: string) => void;
  readonly act: (action: string, until?: StoreChange["kind"]) => void;
}

export type Change<Kind> = Extract<StoreChange, { kind: Kind }>;

export const isNotable = (event: StoreEvent) => event.what.kind !== "acknowledged";

export const isOpen = ({ status }: StoreFrame) => status === "running" || status === "stalled";

/** The last event of a kind, unless it is older than `withinMs`. */
export function latest<Kind extends StoreChange["kind"]>(
  { past, frame }: Moment,
  kind: Kind,
  withinMs = Infinity,
) {
  const event = past.findLast(({ what }) => what.kind === kind);
  return event && frame.now - event.at <= withinMs ? (event.what as Change<Kind>) : undefined;
}

/** A path fits the tables only at the moment of its read. */
export function currentRead({ past, frame }: Moment) {
  const event = past.at(-1);
  return event?.at === frame.now && event.what.kind === "read" ? event.what.read : undefined;
}

export const size = (bytes: number) =>
  bytes < 1024 ? count(bytes, "byte") : `${Math.round(bytes / 1024)} KiB`;
