/** Moves through a run: plays, seeks and acts, one request at a time. */

import type { StoreEvent, StoreFrame } from "../../pkg/slim/norikv_web.js";
import { Session, type Listener } from "../kit/session";
import { startWorker } from "../kit/worker";
import { isNotable } from "./moment";
import type { Engine } from "./worker";

export const TICK_MS = 50;
/** An address with `until` and no time opens this long before its event. */
const LEAD_MS = 3500;

export class Player extends Session<Engine> {
  seed = "1";
  acts = "";
  keys: string[] = [];
  frame: StoreFrame | undefined;
  /** All that are known; after a rewind some lie in the future. */
  events: StoreEvent[] = [];
  /** Where the playhead was dragged, until the engine has caught up. */
  wanted: number | undefined;

  readonly #timer = setInterval(() => this.#tick(), TICK_MS);
  #tickedAt = 0;
  /** The event at which playing stops, and the one that the address waits for. */
  #until = "";
  #awaited = "";

  constructor(listener: Listener) {
    super(startWorker("storage"), listener);
  }

  get now() {
    return this.frame?.now ?? 0;
  }

  open(params: URLSearchParams) {
    void this.enqueue(async () => {
      const [at, hash] = [params.get("at"), params.get("hash")];
      if (at !== null && !/^\d{1,9}$/.test(at))
        throw new Error(`The time must be in whole milliseconds, not "${at}".`);
      this.seed = params.get("seed") ?? "1";
      this.keys = await this.engine.open(this.seed, params.get("acts") ?? "");
      const until = params.get("until") ?? "";
      const event = until && at === null ? await this.engine.find(until) : 0;
      await this.#seek(at === null ? Math.max(0, (event ?? 0) - LEAD_MS) : Number(at));
      if (at !== null && hash !== null && hash !== this.frame?.hash) {
        this.listener.failed(
          "This build computes a different hash from the one in the link, so the run may differ.",
        );
      }
      this.#until = this.#awaited = until;
      this.play(at === null || until !== "");
    });
  }

  override close() {
    clearInterval(this.#timer);
    super.close();
  }

  play(playing: boolean) {
    this.playing = playing && this.frame !== undefined;
    this.#tickedAt = performance.now();
    this.listener.changed();
  }

  drag(at: number) {
    this.wanted = at;
    this.#move(async () => {
      // Of the places that a drag passes, only the last is worth a replay.
      if (this.wanted === at) await this.#seek(at);
      if (this.wanted === at) this.wanted = undefined;
    });
  }

  previous() {
    this.#move(() =>
      this.#seek(this.events.findLast((event) => isNotable(event) && event.at < this.now)?.at ?? 0),
    );
  }

  next() {
    this.#move(async () => this.#seek((await this.engine.find("any")) ?? this.now));
  }

  /** Acts and pauses, or plays on to the event `until`. */
  act(action: string, until = "") {
    this.#move(async () => {
      if (this.now === this.frame?.end)
        throw new Error("The run has ended. Rewind to make changes.");
      await this.engine.act(action);
      await this.#seek(this.now, "", 0);
      this.#until = until || this.#awaited;
      this.play(until !== "");
    });
  }

  /** Goes back to the last flipped bit or lying sync, and leaves it out. */
  undo() {
    this.#move(async () => {
      const acts = this.acts.split("_");
      const nth = acts.findLastIndex(
        (act) => /^\d+\.(flip|lie)/.test(act) && parseInt(act) <= this.now,
      );
      await this.engine.open(this.seed, acts.slice(0, Math.max(0, nth)).join("_"));
      await this.#seek(parseInt(acts[nth] ?? "0"), "", 0);
    });
  }

  #tick() {
    if (!this.playing || this.tasks > 0 || document.hidden) return;
    // A slow machine skips some frames, but never so many that a job goes unseen.
    const due = Math.round((performance.now() - this.#tickedAt) / TICK_MS);
    const ticks = Math.min(5, Math.max(1, due));
    this.#tickedAt = performance.now();
    void this.enqueue(() => this.#seek(this.now + ticks * TICK_MS, this.#until));
  }

  async #seek(at: number, until = "", known = this.events.length) {
    const { frame, events, acts, reached } = await this.engine.seek(at, until, known);
    const before = this.frame?.skipped;
    this.frame = frame;
    if (frame.skipped && frame.skipped !== before) this.listener.failed(frame.skipped);
    this.acts = acts;
    this.events = [...this.events.slice(0, known), ...events];
    if (reached || frame.now === frame.end) this.playing = false;
    if (reached && until === this.#awaited) {
      this.#awaited = "";
      this.listener.reached();
    }
    if (reached) this.#until = this.#awaited;
  }

  #move(task: () => Promise<void>) {
    if (!this.frame) return;
    this.play(false);
    void this.enqueue(task);
  }

  protected halt() {
    this.playing = false;
    this.#until = this.#awaited = "";
  }
}
