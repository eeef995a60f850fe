/**
 * Moves the playhead, and asks the engine for the ticks that are not recorded yet.
 *
 * The engine never runs ahead of the playhead: it cannot go back, so an action behind it costs a
 * replay from the seed.
 */

import type { GossipActKind, GossipRun } from "../../pkg/slim/norikv_web.js";
import { Session, type Listener } from "../kit/session";
import { startWorker } from "../kit/worker";
import { Recording } from "./recording";
import { Scene } from "./scene";
import type { EventName } from "./story";
import type { Engine } from "./worker";

/** In a calm cluster there is no next event, so the search for it must end. */
const SEARCH_MS = 20_000;
/** A slow engine or a hidden tab makes up for no more real time than this. */
const LAG_MS = 250;

interface SceneListener extends Listener {
  /** Called before `scene` gives way to another run. */
  leaving(scene: Scene): void;
}

export class Player extends Session<Engine> {
  scene: Scene | undefined;
  /** Virtual time per real time, or 0 for the automatic speed. */
  speed = 0;
  /** How far a replay has come, from 0 to 1. */
  progress: number | undefined;

  /** Counts the times that movement was interrupted, and the runs that were opened. */
  private pauses = 0;
  private runs = 0;
  private until: EventName | undefined;

  constructor(protected override readonly listener: SceneListener) {
    super(startWorker("gossip"), listener);
  }

  /** Whether the picture is about to change although the run is paused. */
  get busy() {
    return this.progress !== undefined || (this.tasks > 0 && !this.playing);
  }

  override close() {
    this.pause();
    super.close();
  }

  /** Opens `run` at `at`, and abandons a replay that is under way. */
  open(run: GossipRun, at: number, until?: EventName) {
    this.runs++;
    this.until = until;
    return this.enqueue(() => this.replay(run, at));
  }

  /** Acts at the playhead, which discards the future. */
  act(kind: GossipActKind, value: number) {
    void this.enqueue(async () => {
      if (!this.scene) return;
      const { recording, now } = this.scene;
      const act = { at: now.at, kind, value };
      const acts = [...recording.run.acts.filter(({ at }) => at < now.at), act];
      const after = now.at + recording.setup.tick_ms;
      if (now !== recording.last) return this.replay({ ...recording.run, acts }, after);
      if (recording.ended) throw new Error("This run has ended. Rewind or start over.");
      await this.engine.act(act);
      recording.run = { ...recording.run, acts };
      await this.record(recording, after, false);
      this.scene.seek(after);
    });
  }

  async play() {
    this.pause();
    this.playing = true;
    const { pauses } = this;
    let [owed, then] = [0, performance.now()];
    while (pauses === this.pauses) {
      await this.enqueue(async () => {
        const { scene } = this;
        if (!scene) return;
        const [from, now, speed] = [scene.now.at, performance.now(), this.speed || scene.pace];
        owed = Math.min(owed + (now - then) * speed, LAG_MS * speed);
        then = now;
        const names = await this.travel(scene, from + owed, pauses);
        // The speed may change at an event.
        owed = names.length > 0 ? 0 : owed - (scene.now.at - from);
        if (this.until && names.includes(this.until)) {
          this.until = undefined;
          this.pause();
          this.listener.reached();
        }
      });
      await new Promise(requestAnimationFrame);
    }
  }

  pause() {
    this.pauses++;
    this.playing = false;
    this.listener.changed();
  }

  /** Goes to a recorded moment, without waiting for the engine. */
  seek(at: number) {
    this.pause();
    this.scene?.seek(at);
  }

  previous() {
    const { scene } = this;
    this.seek(scene?.recording.story.latest(scene.now.at - 1)?.at ?? 0);
  }

  next() {
    if (this.playing) this.pause();
    const { pauses } = this;
    void this.enqueue(async () => {
      if (this.scene) await this.travel(this.scene, this.scene.now.at + SEARCH_MS, pauses);
    });
  }

  /** Goes forward until `to`, a pause or an event. Returns the events at which it stopped. */
  private async travel(scene: Scene, to: number, pauses: number): Promise<EventName[]> {
    const { recording } = scene;
    const { events } = recording.story;
    while (pauses === this.pauses && scene.now.at + recording.setup.tick_ms <= to) {
      const from = scene.now;
      if (from === recording.last) {
        if (recording.ended) this.pause();
        else await this.record(recording, to, true);
        // The visitor may have dragged the playhead in the meantime.
        if (scene.now !== from) break;
      }
      const stop = events.find(({ at }) => at > from.at && at <= to)?.at;
      scene.seek(stop ?? to);
      this.listener.changed();
      if (stop) return events.filter(({ at }) => at === stop).map(({ name }) => name);
      // An action is waiting.
      if (this.playing && this.tasks > 1) break;
    }
    return [];
  }

  private async replay(run: GossipRun, to: number) {
    const { runs } = this;
    this.progress = 0;
    const recording = new Recording(run, await this.engine.open(run));
    const { end_ms, tick_ms } = recording.setup;
    if (to > end_ms) throw new Error(`A run ends at ${end_ms} ms, so ${to} ms is out of range.`);
    while (recording.last.at + tick_ms <= to && !recording.ended && runs === this.runs) {
      await this.record(recording, to, false);
      this.progress = recording.last.at / to;
      this.listener.changed();
    }
    if (this.scene) this.listener.leaving(this.scene);
    this.scene = new Scene(recording);
    this.scene.seek(to);
  }

  private async record(recording: Recording, to: number, stopAtNews: boolean) {
    const { end_ms, tick_ms } = recording.setup;
    const most = Math.floor((Math.min(to, end_ms) - recording.last.at) / tick_ms);
    for (const tick of await this.engine.advance(most, stopAtNews)) recording.append(tick);
  }

  protected halt() {
    this.pause();
  }

  protected override enqueue(task: () => Promise<void>) {
    const done = super.enqueue(() => task().finally(() => (this.progress = undefined)));
    this.listener.changed();
    return done;
  }
}
