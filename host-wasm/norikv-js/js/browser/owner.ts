/** The member that holds the store's lock. It runs the engine, and serves the other members. */

import { Gone, isQuota, toText } from "../error.ts";
import { Store } from "../store/store.ts";
import type { Reply, Request } from "../transport.ts";
import type { Group, Letter } from "./group.ts";
import { load } from "./load.ts";
import { Marker } from "./marker.ts";
import { outcomeOf } from "./messages.ts";
import { openDirectory } from "./opfs.ts";
import { Pool } from "./pool.ts";
import { FileReserve } from "./reserve.ts";

export class Owner {
  readonly marker: string;
  /** Resolves when a request has found that the store's files are gone. */
  readonly gone: Promise<undefined>;
  readonly #gone = Promise.withResolvers<undefined>();
  readonly #group: Group;
  readonly #id: number;
  readonly #store: Store;
  readonly #reserve: FileReserve;
  /** The channels of the other members. `undefined` once this owner closes. */
  #channels: Map<number, BroadcastChannel> | undefined = new Map();

  private constructor(
    group: Group,
    id: number,
    store: Store,
    reserve: FileReserve,
    marker: string,
  ) {
    this.marker = marker;
    this.gone = this.#gone.promise;
    this.#group = group;
    this.#id = id;
    this.#store = store;
    this.#reserve = reserve;
    // The receipts of members that ended with an earlier owner must go too.
    for (const member of store.clients()) if (member !== id) this.welcome(member);
  }

  /** A member that takes a store over gives the `known` marker, so that it opens no other store. */
  static async open(group: Group, id: number, known: string | undefined): Promise<Owner> {
    const [directory] = await Promise.all([openDirectory(group.name, !known), load()]);
    const reserve = new FileReserve(directory);
    const open = async () => {
      const marker = known ? new Marker(directory, known) : await Marker.findOrCreate(directory);
      if (known) await marker.verify();
      const pool = await Pool.open(directory, marker);
      try {
        await pool.prepare();
        const store = new Store({ files: pool, reserve, isDurable: true });
        return new Owner(group, id, store, reserve, marker.name);
      } catch (thrown) {
        pool.close();
        throw thrown;
      }
    };
    return open().catch(async (thrown: unknown) => {
      if (!isQuota(thrown)) throw thrown;
      await reserve.release();
      return open().catch(async (thrown: unknown) => {
        await reserve.close().catch(() => undefined);
        throw thrown;
      });
    });
  }

  /** This worker's page dies with it, and never repeats a write. */
  executeOwn(request: Request): Promise<Reply> {
    return this.#watched(this.#store.execute(this.#id, request, false));
  }

  /** A member that opens the store after its files are gone gets no welcome, and makes a new store. */
  welcome(member: number) {
    const greet = () => {
      if (!this.#channels) return;
      const channel = this.#channels.get(member) ?? this.#listen(member);
      channel.postMessage({ owner: this.#id, marker: this.marker } satisfies Letter);
    };
    // After another error, the member's first request reports it.
    this.#watched(this.#store.verify()).then(greet, greet);
  }

  /** Requests that get no outcome go to the next owner. */
  async close(): Promise<void> {
    this.#dismiss();
    await this.#store.close();
    // The data is safe, even if the files are gone or the quota is full.
    await this.#store
      .verify()
      .then(() => this.#reserve.close())
      .catch(() => undefined);
  }

  /** Stops serving the other members. They get `letter` last. */
  #dismiss(letter?: Letter) {
    for (const channel of this.#channels?.values() ?? []) {
      if (letter) channel.postMessage(letter);
      channel.close();
    }
    this.#channels = undefined;
  }

  /** Tells all members if `call` finds that the files are gone. */
  async #watched<T>(call: Promise<T>): Promise<T> {
    try {
      return await call;
    } catch (thrown) {
      if (thrown instanceof Gone) {
        this.#dismiss({ owner: this.#id, isGone: true, outcome: toText(thrown) });
        this.#gone.resolve(undefined);
      }
      throw thrown;
    }
  }

  #listen(member: number): BroadcastChannel {
    const channel = this.#group.channel(member);
    this.#channels?.set(member, channel);
    channel.onmessage = async ({ data: { owner, request } }: MessageEvent<Letter>) => {
      if (owner !== this.#id || !request) return;
      const outcome = await outcomeOf(this.#watched(this.#store.execute(member, request, true)));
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
