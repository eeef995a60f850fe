/**
 * The page's frame: it asks for a token, and shows the view that the address names.
 *
 * **Invariant: the token is only in memory.** It reaches neither storage nor the address.
 */

import { html, LitElement } from "lit";

import { caption } from "../kit/parts";
import { logo } from "../kit/shapes";
import { Health } from "./health/view";
import { Keys } from "./keys/view";
import { poll, type Failure } from "./source";
import { Traffic } from "./traffic/view";
import { unlock } from "./unlock";
import { waiting, type Identity, type Session, type View } from "./view";
import { prose } from "./words";

const TITLES = { health: "Health", traffic: "Traffic", keys: "Keys" };
type Name = keyof typeof TITLES;

const PAUSE_MS = 1000;
/** The id changes only if another cluster takes over the address. */
const CLUSTER_PAUSE_MS = 15_000;

export class App extends LitElement {
  /** Why there is no session. */
  #failure: Failure | undefined;
  #session: Session | undefined;
  /** The views that the token allows. They keep their state while another one shows. */
  #views: Partial<Record<Name, View>> = {};
  #shown: View | undefined;
  /** The cluster's id, which is its only name. */
  #cluster: string | undefined;
  #stopClusterPoll: (() => void) | undefined;

  protected override createRenderRoot() {
    return this;
  }

  protected override firstUpdated() {
    addEventListener("hashchange", () => this.#route());
    addEventListener("beforeunload", (event) => {
      if (this.#views.keys?.hasDraft?.()) event.preventDefault();
    });
    // Ages grow while a request hangs.
    setInterval(() => this.requestUpdate(), PAUSE_MS);
    this.#signIn("");
  }

  #signIn(token: string) {
    this.#failure = undefined;
    const stop = poll<Identity>({ path: "meta/token", token, pauseMs: PAUSE_MS }, (answer) => {
      if (answer?.kind === "data") {
        stop();
        this.#begin(token, answer.data);
      } else if (answer?.kind === "locked") {
        stop();
        this.#lock(token && answer.message);
      } else {
        this.#failure = answer;
        this.requestUpdate();
      }
    });
    this.requestUpdate();
  }

  #begin(token: string, identity: Identity) {
    const session = {
      token,
      identity,
      update: () => this.requestUpdate(),
      lock: (message: string) => this.#lock(token && message),
    };
    const seesHealth = identity.scope === "admin" || identity.scope === "monitor";
    this.#session = session;
    this.#views = {
      ...(seesHealth && { health: new Health(session), traffic: new Traffic(session) }),
      ...(identity.scope !== "monitor" && { keys: new Keys(session) }),
    };
    if (!seesHealth && location.hash === "") location.replace("#keys");
    this.#route();
    this.#pollCluster(token);
  }

  /** Uses `/meta/cluster` because tokens of every scope can read it. The views report failures. */
  #pollCluster(token: string) {
    const source = { path: "meta/cluster", token, pauseMs: CLUSTER_PAUSE_MS };
    this.#stopClusterPoll = poll<{ cluster: string }>(source, (answer) => {
      if (answer?.kind === "data") this.#cluster = answer.data.cluster;
      this.requestUpdate();
    });
  }

  #lock(message: string) {
    this.#failure = { kind: "locked", message };
    this.#stopClusterPoll?.();
    this.#session = this.#cluster = undefined;
    this.#views = {};
    this.#route();
  }

  #route() {
    const view = this.#views[wanted()];
    if (view !== this.#shown) this.#shown?.close();
    this.#shown = view;
    view?.open();
    this.requestUpdate();
  }

  protected override updated() {
    const title = this.#cluster ? `${TITLES[wanted()]} · ${this.#cluster} · NoriKV` : "NoriKV";
    if (document.title !== title) document.title = title;
  }

  protected override render() {
    const identity = this.#session?.identity;
    const link = ([name, title]: [string, string]) =>
      html`<a href="#${name}" aria-current=${name === wanted() ? "page" : "false"}>${title}</a>`;
    return html`<header>
        ${logo}
        ${identity && html`<nav aria-label="Views">${Object.entries(TITLES).map(link)}</nav>`}
        <div class="state muted">
          ${this.#cluster && html`<span id="cluster">Cluster <b>${this.#cluster}</b></span>`}
          <span>${this.#shown?.status?.()}</span>
        </div>
        ${this.#session?.token && html`<button @click=${() => this.#lock("")}>Sign out</button>`}
      </header>
      ${this.#body()}`;
  }

  #body() {
    if (this.#session) return this.#shown?.render() ?? forbidden(this.#session.identity);
    return this.#failure?.kind === "locked"
      ? unlock(this.#failure.message, (token) => this.#signIn(token))
      : waiting(this.#failure);
  }
}

/** The view that the address names. `#group=5` belongs to the health. */
function wanted(): Name {
  const [name] = location.hash.slice(1).split("?");
  return name === "traffic" || name === "keys" ? name : "health";
}

function forbidden({ name, scope }: Identity) {
  const [what, needed] =
    wanted() === "keys" ? ["keys", "read"] : [`cluster ${wanted()}`, "monitor"];
  return html`<main class="alone">
    ${caption(
      `This token cannot view ${what}.`,
      html`The token “<bdi>${name}</bdi>” has ${scope} scope.
      ${prose(`to create a token for this view, run \`norikv token create NAME --scope ${needed}\``)}`,
    )}
  </main>`;
}
