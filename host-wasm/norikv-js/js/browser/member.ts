/**
 * One of the workers that have a store open. It owns the store, or forwards to the one that does.
 *
 * Invariant: a request goes to each owner once, and only the current owner's outcome counts. A
 * member leaves an owner only when that has ended. The store's receipts make the repeat harmless.
 * A member never goes on with another store of the same name.
 */

import { Gone, toText } from "../error.ts";
import type { Request } from "../transport.ts";
import { type Announcement, Group, type Letter } from "./group.ts";
import { load } from "./load.ts";
import { cleared } from "./marker.ts";
import { type Outcome, outcomeOf } from "./messages.ts";
import { Owner } from "./owner.ts";

export class Member {
  readonly #id = Math.floor(Math.random() * Number.MAX_SAFE_INTEGER);
  readonly #group: Group;
  readonly #all: BroadcastChannel;
  readonly #own: BroadcastChannel;
  readonly #ready = Promise.withResolvers<undefined>();
  readonly #leaving = new AbortController();
  readonly #end = Promise.withResolvers<undefined>();
  /** This worker's store, or the id of another member. */
  #owner: Owner | number | undefined;
  /** Whether this member waits for the lock, or has it. */
  #isCandidate = false;
  /** Set once this member has the lock. It resolves when the store is closed again. */
  #term: Promise<void> | undefined;
  #pending: { request: Request; settle: (outcome: Outcome) => void } | undefined;
  /** The marker of the store that this member has joined. An owner of an earlier release has none. */
  #marker: string | undefined;
  #isGone = false;

  private constructor(store: string) {
    this.#group = new Group(store);
    this.#all = this.#group.channel();
    this.#own = this.#group.channel(this.#id);
  }

  /** Resolves when the store has an owner. */
  static async join(store: string): Promise<Member> {
    const member = new Member(store);
    await member.#start();
    return member;
  }

  send(request: Request): Promise<Outcome> {
    if (this.#isGone) return Promise.resolve(toText(cleared()));
    return new Promise((resolve) => {
      const settle = (outcome: Outcome) => {
        this.#pending = undefined;
        resolve(outcome);
      };
      this.#pending = { request, settle };
      this.#stand();
      this.#dispatch();
    });
  }

  async close(): Promise<void> {
    this.#leaving.abort();
    try {
      await this.#term;
    } finally {
      this.#end.resolve(undefined);
    }
  }

  async #start() {
    await this.#group.live(this.#id, this.#end.promise);
    this.#all.onmessage = ({ data }: MessageEvent<Announcement>) => {
      if (data === "elected") this.#greet();
      else if (this.#owner instanceof Owner) this.#owner.welcome(data.hello);
    };
    this.#own.onmessage = ({ data: { owner, outcome, marker, isGone } }: MessageEvent<Letter>) => {
      if (isGone) this.#giveUp();
      else if (outcome === undefined) this.#follow(owner, marker);
      else if (owner === this.#owner) this.#pending?.settle(outcome);
    };
    this.#stand();
    await this.#ready.promise;
    // By the time of a takeover, the page may be offline, or its files replaced.
    load().catch(() => undefined);
  }

  /** Asks for the lock, and for the present owner. */
  #stand() {
    if (this.#isCandidate) return;
    this.#isCandidate = true;
    const { signal } = this.#leaving;
    const elected = () => (this.#term = this.#serve());
    // `close` reports a failure of the term. The request itself fails only when it is aborted.
    navigator.locks.request(this.#group.name, { signal }, elected).catch(() => undefined);
    this.#greet();
  }

  /** Owns the store until this member closes. */
  async #serve() {
    const { signal } = this.#leaving;
    const left = new Promise((resolve) => signal.addEventListener("abort", resolve));
    this.#owner = undefined;
    if (signal.aborted) return;
    const owner = await Owner.open(this.#group, this.#id, this.#marker).catch((thrown: unknown) => {
      if (thrown instanceof Gone) this.#giveUp();
      return toText(thrown);
    });
    if (typeof owner === "string") {
      // The next request tries again. The last owner may have applied this one.
      [this.#isCandidate, this.#term] = [false, undefined];
      this.#ready.reject(owner);
      this.#pending?.settle(`IO: this tab could not take the store over: ${owner}`);
      return;
    }
    [this.#owner, this.#marker] = [owner, owner.marker];
    void owner.gone.then(() => this.#giveUp());
    this.#dispatch();
    this.#all.postMessage("elected" satisfies Announcement);
    this.#ready.resolve(undefined);
    await left;
    await owner.close();
  }

  /** The store's files are gone. Every request fails from now on, and the lock is left to others. */
  #giveUp() {
    this.#isGone = true;
    this.#leaving.abort();
    this.#pending?.settle(toText(cleared()));
  }

  #greet() {
    if (this.#owner === undefined && !this.#isGone)
      this.#all.postMessage({ hello: this.#id } satisfies Announcement);
  }

  #follow(owner: number, marker: string | undefined) {
    if (this.#owner !== undefined || this.#term) return;
    if (marker && this.#marker && marker !== this.#marker) {
      this.#giveUp();
      return;
    }
    this.#owner = owner;
    this.#marker ??= marker;
    this.#ready.resolve(undefined);
    this.#dispatch();
    void this.#group.ended(owner).then(() => {
      if (this.#owner !== owner) return;
      this.#owner = undefined;
      this.#greet();
    });
  }

  #dispatch() {
    const owner = this.#owner;
    if (!this.#pending || owner === undefined) return;
    const { request, settle } = this.#pending;
    if (typeof owner === "number") this.#own.postMessage({ owner, request } satisfies Letter);
    else void outcomeOf(owner.executeOwn(request)).then(settle);
  }
}
