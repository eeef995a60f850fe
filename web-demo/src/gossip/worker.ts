/** Runs the members off the page's thread. */

import init, {
  Gossip,
  type GossipAct,
  type GossipRun,
  type GossipSetup,
  type GossipTick,
} from "../../pkg/slim/norikv_web.js";

/** A call returns after this long, so that the page can draw and the visitor can interrupt. */
const PORTION_MS = 12;

export interface Tick extends GossipTick {
  readonly changes: Uint32Array;
  readonly packets: Uint32Array;
}

let gossip: Gossip | undefined;

export const engine = {
  async open(run: GossipRun) {
    await init();
    // Two large worlds may not fit into memory together.
    gossip?.free();
    gossip = undefined;
    gossip = new Gossip(JSON.stringify(run));
    return JSON.parse(gossip.setup()) as GossipSetup;
  },

  act(act: GossipAct) {
    gossip?.act(JSON.stringify(act));
  },

  /** Runs between one and `most` ticks. With `stopAtNews`, a tick that changes anything is the last. */
  advance(most: number, stopAtNews: boolean): Tick[] {
    if (!gossip) throw new Error("No run is open.");
    const deadline = performance.now() + PORTION_MS;
    const ticks: Tick[] = [];
    do {
      const state = JSON.parse(gossip.tick()) as GossipTick;
      const changes = gossip.changes();
      ticks.push({ ...state, changes, packets: gossip.packets() });
      if (state.violation || (stopAtNews && (state.truth || changes.length > 0))) break;
    } while (ticks.length < most && performance.now() < deadline);
    return ticks;
  },
};

export type Engine = typeof engine;
