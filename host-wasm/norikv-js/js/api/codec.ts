/** Writes requests and reads answers: varints, and bytes after their length, as in postcard. */

import { NoriError } from "../error.ts";

/** A key or a value. A string stands for its UTF-8. */
export type Data = string | Uint8Array | ArrayBuffer;

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** As `instanceof`, but also for an object of another realm, such as a frame or Jest's sandbox. */
export const isA = (type: string, value: unknown): value is object =>
  Object.prototype.toString.call(value) === `[object ${type}]`;

export function toBytes(data: unknown, what: string): Uint8Array {
  if (typeof data === "string") return encoder.encode(wellFormed(data, what));
  try {
    if (ArrayBuffer.isView(data))
      return new Uint8Array(data.buffer, data.byteOffset, data.byteLength);
    if (isA("ArrayBuffer", data)) return new Uint8Array(data as ArrayBuffer);
  } catch (cause) {
    throw new NoriError("INVALID", `${what} is a detached buffer`, { cause });
  }
  const type = data === null ? "null" : typeof data;
  throw new NoriError("INVALID", `${what} must be a string or bytes, not ${type}`);
}

/** `undefined` if `bytes` are not UTF-8. */
export function tryText(bytes: Uint8Array): string | undefined {
  try {
    return decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

export function toText(bytes: Uint8Array, what: string): string {
  const text = tryText(bytes);
  if (text !== undefined) return text;
  throw new NoriError("NOT_TEXT", `${what} is not UTF-8; read it with { bytes: true }`);
}

/** UTF-8 would turn every lone surrogate into the same character, so two keys would become one. */
function wellFormed(text: string, what: string): string {
  if (text.isWellFormed()) return text;
  throw new NoriError("INVALID", `${what} has a lone surrogate, which UTF-8 cannot encode`);
}

export class Writer {
  #buffer = new Uint8Array(256);
  length = 0;

  view(start = 0): Uint8Array {
    return this.#buffer.subarray(start, this.length);
  }

  number(value: number): this {
    this.#reserve(8);
    for (; value >= 128; value = Math.floor(value / 128))
      this.#buffer[this.length++] = (value % 128) + 128;
    this.#buffer[this.length++] = value;
    return this;
  }

  flag(value: boolean): this {
    return this.number(value ? 1 : 0);
  }

  optionalNumber(value: number | undefined): this {
    return value === undefined ? this.flag(false) : this.flag(true).number(value);
  }

  data(data: unknown, what: string): this {
    if (typeof data === "string" && data.length < SHORT_CHARS && this.#ascii(data)) return this;
    const bytes = toBytes(data, what);
    return this.number(bytes.length).raw(bytes);
  }

  optionalData(data: unknown, what: string): this {
    return data === undefined ? this.flag(false) : this.flag(true).data(data, what);
  }

  raw(bytes: Uint8Array): this {
    this.#reserve(bytes.length);
    this.#buffer.set(bytes, this.length);
    this.length += bytes.length;
    return this;
  }

  /** Writes `text` if it is ASCII. For a short text, this loop is faster than `TextEncoder`. */
  #ascii(text: string): boolean {
    const start = this.length;
    this.number(text.length).#reserve(text.length);
    const buffer = this.#buffer;
    let [at, all] = [this.length, 0];
    for (let index = 0; index < text.length; index++) all |= buffer[at++] = text.charCodeAt(index);
    this.length = all < 128 ? at : start;
    return all < 128;
  }

  #reserve(bytes: number) {
    if (this.length + bytes <= this.#buffer.length) return;
    const larger = new Uint8Array(Math.max(2 * this.#buffer.length, this.length + bytes));
    larger.set(this.view());
    this.#buffer = larger;
  }
}

export class Reader {
  readonly #buffer: Uint8Array;
  #at = 0;

  constructor(buffer: Uint8Array) {
    this.#buffer = buffer;
  }

  get isDone(): boolean {
    return this.#at >= this.#buffer.length;
  }

  number(): number {
    for (let value = 0, scale = 1; ; scale *= 128) {
      const byte = this.#buffer[this.#at++] ?? 0;
      value += (byte % 128) * scale;
      if (byte < 128) return value;
    }
  }

  flag(): boolean {
    return this.number() === 1;
  }

  /** A view of the answer's buffer. */
  bytes(): Uint8Array {
    const length = this.number();
    return this.#buffer.subarray(this.#at, (this.#at += length));
  }
}

const SHORT_CHARS = 256;
