/**
 * Sends a client's calls in order, one message at a time.
 *
 * Calls that are made while a message is under way share the next one. Writes that share a message
 * share a batch, and so one append to the log and one sync.
 */

import { NoriError, toError } from "../error.ts";
import type { Kind, Transport } from "../transport.ts";
import { Reader, toText, Writer } from "./codec.ts";
import { Ticket } from "./line.ts";
import { charge, nextTurn } from "./turn.ts";

type Encode = (writer: Writer) => unknown;

interface Call {
  /** Where its request begins in the message. */
  readonly start: number;
  /** Reads the call's whole answer. A write has none. */
  readonly decode: ((reader: Reader) => unknown) | undefined;
  readonly resolve: (answer: never) => void;
  readonly reject: (error: NoriError) => void;
}

interface Message {
  readonly kind: Kind;
  readonly writer: Writer;
  readonly calls: Call[];
  readonly isShared: boolean;
  /** Its place among the messages of other handles, if the store can have any. */
  readonly ticket: Ticket | undefined;
}

export class Queue {
  readonly #transport: Transport;
  #messages: Message[] = [];
  #scratch = new Writer();
  /** The writer of a small message that was sent. A new one costs a tenth of a get. */
  #spare: Writer | undefined;
  #sequence = 0;
  #lastId = 0;
  #draining: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  /** The turn of the event loop that answers wait for. */
  #turn: Promise<void> | undefined;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** A number for a snapshot. */
  nextId(): number {
    return ++this.#lastId;
  }

  read<T>(encode: Encode, decode: (reader: Reader) => T): Promise<T> {
    return this.#add("read", encode, decode, true);
  }

  /** Resolves to whether the write was applied. One that has a condition must not be shared. */
  write(kind: "put" | "delete", encode: Encode, mayShare = true): Promise<boolean> {
    return this.#add(kind, encode, undefined, mayShare);
  }

  /** Finishes the calls that were made before. */
  close(): Promise<void> {
    return (this.#closing ??= Promise.resolve(this.#draining)
      .then(() => this.#transport.close())
      .catch((thrown: unknown) => Promise.reject(toError(thrown)))
      // Earlier answers may still wait for their turn.
      .finally(() => (charge(performance.now(), 0) ? nextTurn() : undefined)));
  }

  #add<T>(kind: Kind, encode: Encode, decode: Call["decode"], mayShare: boolean): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#closing) throw new NoriError("CLOSED", "the store is closed");
      const request = this.#scratch;
      request.length = 0;
      encode(request);
      // A small write is within every limit of the engine, so it cannot make others fail.
      const isShared = mayShare && request.length < SHARED_CALL_BYTES;
      let message = this.#messages.at(-1);
      if (!isShared) {
        this.#scratch = new Writer();
        const calls = [{ start: 0, decode, resolve, reject }];
        this.#messages.push({ kind, writer: request, calls, isShared, ticket: this.#ticket() });
      } else {
        if (message?.kind !== kind || !takesMore(message)) {
          message = { kind, writer: this.#writer(), calls: [], isShared, ticket: this.#ticket() };
          this.#messages.push(message);
        }
        message.calls.push({ start: message.writer.length, decode, resolve, reject });
        message.writer.raw(request.view());
      }
      this.#draining ??= Promise.resolve().then(() => this.#drain());
    });
  }

  #ticket(): Ticket | undefined {
    const { store } = this.#transport;
    return store === undefined ? undefined : new Ticket(store);
  }

  #writer(): Writer {
    const writer = this.#spare ?? new Writer();
    this.#spare = undefined;
    writer.length = 0;
    return writer;
  }

  async #drain() {
    while (this.#messages.length > 0) {
      for (const message of this.#messages.splice(0)) {
        if (message.ticket?.before) await message.ticket.before;
        await this.#send(message);
        message.ticket?.end();
        if (message.isShared && message.writer.length <= SPARE_BYTES) this.#spare = message.writer;
      }
      this.#turn = undefined;
    }
    this.#draining = undefined;
  }

  async #send({ kind, writer, calls }: Message) {
    let done = 0;
    let sentAt = 0;
    try {
      // The answers to reads may be too large for one reply.
      for (let next = calls[0]; next; next = calls[done]) {
        const message = writer.view(next.start).slice();
        sentAt = performance.now();
        const reply = await this.#transport.send({ kind, sequence: ++this.#sequence, message });
        this.#charge(sentAt, message.length + (typeof reply === "boolean" ? 0 : reply.length));
        if (typeof reply === "boolean") {
          for (const call of calls) this.#answer(call.resolve, reply as never);
          return;
        }
        const reader = new Reader(reply);
        for (let call; !reader.isDone && (call = calls[done]); done++) {
          if (reader.flag()) this.#answer(call.reject, toError(toText(reader.bytes(), "an error")));
          else this.#answer(call.resolve, call.decode?.(reader) as never);
        }
      }
    } catch (thrown) {
      this.#charge(sentAt, writer.length);
      for (const call of calls.slice(done)) this.#answer(call.reject, toError(thrown));
    }
  }

  #charge(sentAt: number, bytes: number) {
    if (charge(sentAt, bytes)) this.#turn ??= nextTurn();
  }

  #answer<T>(settle: (outcome: T) => void, outcome: T) {
    if (this.#turn) void this.#turn.then(() => settle(outcome));
    else settle(outcome);
  }
}

const takesMore = ({ isShared, writer, ticket }: Message) =>
  isShared && writer.length <= MESSAGE_BYTES && (ticket?.isLast ?? true);

const SHARED_CALL_BYTES = 60_000;
const MESSAGE_BYTES = 1 << 20;
const SPARE_BYTES = 4096;
