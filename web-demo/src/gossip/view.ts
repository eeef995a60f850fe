/** The gossip view: how the members of a large cluster learn who is alive. */

import "./style.css";

import { html, nothing } from "lit";

import type { GossipActKind } from "../../pkg/slim/norikv_web.js";
import { count, reason } from "../kit/format";
import { manual } from "../kit/manual";
import { caption } from "../kit/parts";
import { View } from "../kit/view";
import { format, parse } from "./address";
import { paint } from "./cells";
import { Charts } from "./charts";
import { buttons, sliders, type Controls } from "./controls";
import { grid, looksOf } from "./grid";
import { Layout } from "./layout";
import { memberCard } from "./member";
import { playback, playOrPause, replaying } from "./playback";
import { Player } from "./player";
import type { Look, Scene } from "./scene";
import { sentence } from "./sentence";
import { timeline } from "./timeline";

const DARK = matchMedia("(prefers-color-scheme: dark)");

export default class extends View {
  private player: Player | undefined;
  private failure = "";
  private member = 1;
  private about: number | undefined;
  private readonly drafts = new Map<string, number>();
  private readonly charts = new Charts();
  /** What the canvas should show, and a key of what it does show. */
  private cells: { layout: Layout; looks: Look[] } | undefined;
  private painted = "";
  private judged = "";

  private readonly redraw = () => this.changed();
  private readonly resizes = new ResizeObserver(this.redraw);

  override connectedCallback() {
    super.connectedCallback();
    DARK.addEventListener("change", this.redraw);
    this.player = new Player({
      changed: () => this.changed(),
      reached: () => void this.updateComplete.then(() => this.reach()),
      failed: (error) => this.fail(error),
      leaving: (scene) => this.charts.keep(scene),
    });
    void this.open(this.player, this.params);
  }

  override disconnectedCallback() {
    super.disconnectedCallback();
    DARK.removeEventListener("change", this.redraw);
    this.resizes.disconnect();
    this.player?.close();
  }

  address() {
    const { member, about, player } = this;
    if (!player?.scene) return this.params;
    const { recording, now } = player.scene;
    return format({ run: recording.run, member, about, at: now.at, hash: now.hash });
  }

  press({ key, target }: KeyboardEvent) {
    const { player } = this;
    if (!player?.scene) return false;
    if (key === " " && !(target instanceof HTMLButtonElement)) playOrPause(player);
    else if (key === "ArrowLeft") player.previous();
    else if (key === "ArrowRight") player.next();
    else if (key === "k" || key === "r") {
      const dead = player.scene.isDead(this.member);
      if (dead === (key === "r")) this.controls(player, player.scene).toggle(this.member);
    } else return false;
    return true;
  }

  private async open(player: Player, query: URLSearchParams) {
    try {
      const { run, at, hash, until, member, about } = parse(query);
      [this.member, this.about, this.failure] = [member, about, ""];
      await player.open(run, at ?? 0, until);
      if (!player.scene) return;
      if (at !== undefined && hash && hash !== player.scene.now.hash) {
        this.warn(
          "This build computes a different hash from the one in the link, so the run may differ.",
        );
      }
      if (at === undefined || until) void player.play();
    } catch (error) {
      this.fail(error);
    }
  }

  /** The view is busy until it has drawn the result of a command. */
  private changed() {
    if (!this.player?.playing) this.ariaBusy = "true";
    this.requestUpdate();
  }

  private fail(error: unknown) {
    this.failure = reason(error);
    this.warn(error);
    this.requestUpdate();
  }

  private controls(player: Player, scene: Scene): Controls {
    const act = (kind: GossipActKind, value: number) => {
      this.about = undefined;
      player.act(kind, value);
    };
    return {
      member: this.member,
      about: this.about ?? scene.subject,
      drafts: this.drafts,
      act,
      toggle: (member) => act(scene.isDead(member) ? "restart" : "kill", member),
      draft: (name, position) => {
        this.drafts.set(name, position);
        this.changed();
      },
      settle: (name) => {
        const position = this.drafts.get(name);
        void player.settled.then(() => {
          if (this.drafts.get(name) === position) this.drafts.delete(name);
          this.changed();
        });
      },
      select: (member) => {
        if (member >= 1 && member <= scene.beliefs.members) this.member = member;
        this.changed();
        // The next key may come before the next frame, and must find the new selection.
        this.performUpdate();
      },
      ask: (about) => {
        this.about = about;
        this.changed();
      },
      start: (run) => {
        [this.member, this.about] = [Math.min(this.member, run.members), undefined];
        void player.open(run, 0);
        void player.play();
      },
    };
  }

  /** The size of a part at the last rendering. A change of it causes another rendering. */
  private size(selector: string): [width: number, height: number] {
    const part = this.querySelector(selector);
    return part ? [part.clientWidth, part.clientHeight] : [300, 200];
  }

  /** The engine may answer many times between two frames. */
  protected override async scheduleUpdate() {
    await new Promise(requestAnimationFrame);
    await super.scheduleUpdate();
  }

  protected override render() {
    const { player } = this;
    if (!player) return nothing;
    const { scene, progress } = player;
    if (!scene) return this.renderEmpty(player);
    const controls = this.controls(player, scene);
    const layout = new Layout(scene.beliefs.members, ...this.size(".members"));
    const looks = looksOf(scene, controls.about);
    this.cells = { layout, looks };
    const [title, why] = sentence(scene, controls.about);
    return html`<main>
        ${caption(title, progress === undefined ? why : replaying(progress))}
        <div class="do">${buttons(scene, controls)}</div>
        <div class="stage">${grid(scene, layout, looks, controls)}${sliders(scene, controls)}</div>
        <aside>
          ${this.charts.render(scene, this.size("#curves h2")[0])}${memberCard(scene, controls)}
          <p class="muted">
            This protocol is ${manual("SWIM")}.
            <a href="#learn?lesson=swim">Learn it step by step.</a>
          </p>
        </aside>
      </main>
      <footer>
        ${playback(player, scene, () => controls.start({ ...scene.recording.run, acts: [] }))}
        ${timeline(scene, this.size(".bar")[0], (at) => player.seek(at))}
      </footer>`;
  }

  private renderEmpty(player: Player) {
    if (!this.failure)
      return html`<main>${caption("The members are starting.", replaying(player.progress))}</main>`;
    const start = () => (location.hash = "gossip?members=200");
    return html`<main>
      ${caption("This run cannot be opened.", this.failure)}
      <div class="do"><button class="main" @click=${start}>Start a new run</button></div>
    </main>`;
  }

  protected override updated() {
    this.ariaBusy = String(this.player?.busy);
    const [canvas, scene] = [this.querySelector("canvas"), this.player?.scene];
    if (!canvas || !scene || !this.cells) return;
    if (!this.painted) {
      // The first rendering had no sizes.
      this.resizes.observe(canvas);
      this.changed();
    }
    const { layout, looks } = this.cells;
    const key = [layout.width, layout.height, devicePixelRatio, DARK.matches, looks].join();
    if (key !== this.painted) paint(canvas, layout, looks);
    this.painted = key;
    this.report(scene);
  }

  private report({ recording, now }: Scene) {
    // A figure that changed with every frame could not be read.
    const { sent } = recording.moment(now.at - (now.at % 1000));
    const detail = now.violation ?? `in ${count(sent, "packet")}`;
    if (detail === this.judged) return;
    this.judged = detail;
    if (now.violation) this.judge({ kind: "broken", title: "Invariant violated", detail });
    else this.judge({ kind: "kept", title: "No violations", detail });
  }
}
