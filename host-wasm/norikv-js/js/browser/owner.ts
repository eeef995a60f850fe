/** The member that holds the store's lock. It runs the engine, and serves the other members. */

import { isQuota } from "../error.ts";
import { Store } from "../store/store.ts";
import type { Reply, Request } from "../transport.ts";
import type { Group, Letter } from "./group.ts";
import { load } from "./load.ts";
import { outcomeOf } from "./messages.ts";
import { FileReserve, openDirectory } from "./opfs.ts";
import { Pool } from "./pool.ts";

export class Owner {
  readonly #group: Group;
  readonly #id: number;
  readonly #store: Store;
  /** The channels of the other members. `undefined` once this owner closes. */
  #channels: Map<number, BroadcastChannel> | undefined = new Map();

  private constructor(group: Group, id: number, store: Store) {
    this.#group = group;
    this.#id = id;
    this.#store = store;
    // The receipts of members that ended with an earlier owner must go too.
    for (const member of store.clients()) if (member !== id) this.welcome(member);
  }

  static async open(group: Group, id: number): Promise<Owner> {
    const [directory] = await Promise.all([openDirectory(group.name), load()]);
    const reserve = new FileReserve(directory);
    const open = async () => {
      const pool = await Pool.open(directory);
      try {
        await pool.prepare();
        return new Owner(group, id, new Store(pool, reserve));
      } catch (thrown) {
        pool.close();
        throw thrown;
      }
    };
    return open().catch(async (thrown: unknown) => {
      if (!isQuota(thrown)) throw thrown;
      await reserve.release();
      return open();
    });
  }

  /** This worker's page dies with it, and never repeats a write. */
  executeOwn(request: Request): Promise<Reply> {
    return this.#store.execute(this.#id, request, false);
  }

  welcome(member: number) {
    if (!this.#channels) return;
    const channel = this.#channels.get(member) ?? this.#listen(member);
    channel.postMessage({ owner: this.#id } satisfies Letter);
  }

  /** Requests that get no outcome go to the next owner. */
  close(): Promise<void> {
    for (const channel of this.#channels?.values() ?? []) channel.close();
    this.#channels = undefined;
    return this.#store.close();
  }

  #listen(member: number): BroadcastChannel {
    const channel = this.#group.channel(member);
    this.#channels?.set(member, channel);
    channel.onmessage = async ({ data: { owner, request } }: MessageEvent<Letter>) => {
      if (owner !== this.#id || !request) return;
      const outcome = await outcomeOf(this.#store.execute(member, request, true));
      const isOpen = this.#channels?.get(member) === channel;
      if (isOpen) channel.postMessage({ owner, outcome } satisfies Letter);
    };
    void this.#group.ended(member).then(() => {
      channel.close();
      this.#channels?.delete(member);
      this.#store.forget(member);
    });
    return channel;
  }
}
