/** The store, off the page's thread. It goes back in time by repeating the run. */

import init, { StorageWorld, type StoreEvent, type StoreFrame } from "../../pkg/slim/norikv_web.js";

/** How far ahead an event is looked for. */
const SEARCH_MS = 120_000;

let seed: string;
let opened: StorageWorld | undefined;

function open(acts: string) {
  const fresh = new StorageWorld(seed, acts);
  opened?.free();
  return (opened = fresh);
}

function world() {
  if (!opened) throw new Error("No run is open.");
  return opened;
}

export const engine = {
  /** Returns the keys by rank. */
  async open(ownSeed: string, acts: string) {
    await init();
    seed = ownSeed;
    return JSON.parse(open(acts).keys()) as string[];
  },

  /** Goes to `at`, but stops at an event of the kind `until`. The page has `known` events already. */
  seek(at: number, until: string, known: number) {
    const run = at < world().now() ? open(world().acts()) : world();
    return {
      reached: run.advance(at, until),
      frame: JSON.parse(run.frame()) as StoreFrame,
      events: JSON.parse(run.events(known)) as StoreEvent[],
      acts: run.acts(),
    };
  },

  /** Runs to the next event of this kind, and returns its time if there is one. */
  find: (kind: string) =>
    world().advance(world().now() + SEARCH_MS, kind) ? world().now() : undefined,

  act: (action: string) => world().act(action),
};

export type Engine = typeof engine;
