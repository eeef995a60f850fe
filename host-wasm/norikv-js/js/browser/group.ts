/** The locks and channels by which the workers of one store find each other. */

import type { Request } from "../transport.ts";
import type { Outcome } from "./messages.ts";

/** On the channel of all members. A new owner asks for hellos. */
export type Announcement = { hello: number } | "elected";

/** On one member's channel: the owner's welcome, a request to that owner, or its outcome. */
export interface Letter {
  readonly owner: number;
  /** In a welcome: the name of the store's marker. */
  readonly marker?: string;
  /** The owner has found that the store's files are gone. */
  readonly isGone?: true;
  readonly request?: Request;
  readonly outcome?: Outcome;
}

export class Group {
  /** Of the store's directory, of its owner's lock, and of the channel of all members. */
  readonly name: string;

  constructor(store: string) {
    this.name = `norikv-${encodeURIComponent(store)}`;
  }

  channel(member?: number): BroadcastChannel {
    return new BroadcastChannel(member === undefined ? this.name : `${this.name}/${member}`);
  }

  /** Resolves once `member` counts as alive. That lasts until `end`, or until its worker dies. */
  live(member: number, end: Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      const hold = () => {
        resolve();
        return end;
      };
      navigator.locks.request(`${this.name}/${member}`, hold).catch(reject);
    });
  }

  /** Resolves when `member` has closed or died. */
  async ended(member: number): Promise<void> {
    await navigator.locks.request(`${this.name}/${member}`, { mode: "shared" }, () => undefined);
  }

  /** Runs `use` once the store has no members, and admits no owner meanwhile. `signal` ends the wait. */
  async whenUnused(signal: AbortSignal, use: () => Promise<void>): Promise<void> {
    const { held = [] } = await navigator.locks.query();
    // A member whose takeover has failed neither holds the owner's lock nor waits for it.
    for (const { name } of held)
      if (name?.startsWith(`${this.name}/`))
        await navigator.locks.request(name, { mode: "shared", signal }, () => undefined);
    await navigator.locks.request(this.name, { signal }, use);
  }
}
