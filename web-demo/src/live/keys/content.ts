/**
 * A value as text, JSON or hex. It is shown in parts, which a browser lays out quickly, but edited
 * whole: selecting all and pasting must replace all of it.
 *
 * **Invariant: a draft that nobody changed gives back the same bytes.**
 */

import { reason } from "../../kit/format";
import { decode, encode } from "./bytes";
import { hex, type Bytes } from "./client";

export type Format = "text" | "json" | "hex";

/** A whole value in an editor. */
export interface Draft {
  format: "text" | "hex";
  text: string;
  /** An editor would turn each carriage return into a line feed, so they stand in it as `␍`. */
  hasReturns: boolean;
}

const PART_BYTES = { text: 64 << 10, json: 64 << 10, hex: 16 << 10 };
const LINE_BYTES = 16;
/** Indenting without a limit takes space by the square of the depth. */
const DEPTH_MAX = 16;

export class Content {
  /** The formats that suit the value. */
  readonly formats: Format[];
  #json: Bytes | undefined;

  constructor(readonly value: Bytes) {
    const text = decode(value);
    this.formats =
      text === undefined ? ["hex"] : isJson(text) ? ["text", "json", "hex"] : ["text", "hex"];
  }

  parts(format: Format) {
    return Math.max(1, Math.ceil(this.#bytes(format).length / PART_BYTES[format]));
  }

  show(format: Format, part: number) {
    const [from, to] = this.#bounds(format, part);
    const bytes = this.#bytes(format).subarray(from, to);
    if (format !== "hex") return (decode(bytes) ?? "").replace(/[^\t\n -~\u0080-\uffff]/g, picture);
    return lines(bytes, (line, at) => {
      const text = String.fromCharCode(...line).replace(/[^ -~]/g, ".");
      return `${(from + at).toString(16).padStart(6, "0")}  ${pairs(line).padEnd(3 * LINE_BYTES)} ${text}`;
    });
  }

  /** `undefined` if the text has both a carriage return and the sign for one. */
  draft(format: Draft["format"]): Draft | undefined {
    const text = format === "hex" ? lines(this.value, pairs) : decode(this.value);
    if (text === undefined || (text.includes("\r") && text.includes("␍"))) return undefined;
    return { format, text: text.replaceAll("\r", "␍"), hasReturns: text.includes("\r") };
  }

  #bytes(format: Format) {
    return format === "json"
      ? (this.#json ??= encode(indent(decode(this.value) ?? "")))
      : this.value;
  }

  /** No part of a text begins within a character. */
  #bounds(format: Format, part: number) {
    const bytes = this.#bytes(format);
    const start = (nth: number) => {
      let at = Math.min(bytes.length, nth * PART_BYTES[format]);
      while (format !== "hex" && (bytes[at] ?? 0) >> 6 === 0b10) at--;
      return at;
    };
    return [start(part), start(part + 1)] as const;
  }
}

/** The bytes of a draft. Throws if its hex is malformed. */
export function valueOf({ format, text, hasReturns }: Draft): Bytes {
  return format === "hex" ? fromHex(text) : encode(hasReturns ? text.replaceAll("␍", "\r") : text);
}

export function fromHex(text: string): Bytes {
  for (const [nth, line] of text.split("\n").entries()) {
    const wrong = line.split(/\s+/).find((word) => word.length % 2 || /[^\da-f]/i.test(word));
    if (wrong)
      throw new Error(
        `invalid hex “${wrong.slice(0, 12)}” on line ${nth + 1}; write each byte as two hex digits`,
      );
  }
  return Uint8Array.from(text.match(/\S\S/g) ?? [], (pair) => parseInt(pair, 16));
}

/** The parse error, if `before` is a JSON object or array and the draft is not valid JSON. */
export function brokenJson(before: Bytes, draft: Draft) {
  if (!isJson(decode(before) ?? "")) return undefined;
  try {
    const text = decode(valueOf(draft));
    if (text === undefined) return "The value is not valid UTF-8";
    JSON.parse(text);
    return undefined;
  } catch (error) {
    // Malformed hex cannot be saved at all, and is reported by the write.
    return error instanceof SyntaxError ? reason(error) : undefined;
  }
}

function isJson(text: string) {
  try {
    return /^\s*[[{]/.test(text) && JSON.parse(text) !== undefined;
  } catch {
    return false;
  }
}

/** Changes only white space. Parsing and printing would round large numbers, and drop repeated names. */
function indent(json: string) {
  let depth = 0;
  const newLine = () => `\n${"  ".repeat(Math.min(depth, DEPTH_MAX))}`;
  return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[[{]\s*[\]}]|[[\]{},:]|\s+/g, (token) => {
    if (token.startsWith('"')) return token;
    if (token === "[" || token === "{") depth++;
    else if (token === "]" || token === "}") {
      depth--;
      return newLine() + token;
    } else if (token !== ",") return token === ":" ? ": " : token.replace(/\s/g, "");
    return token + newLine();
  });
}

/** Unicode's picture of a control character. */
const picture = (char: string) =>
  char === "\x7f" ? "␡" : String.fromCharCode(0x2400 + char.charCodeAt(0));

const pairs = (line: Uint8Array) => Array.from(line, hex).join(" ");

function lines(bytes: Uint8Array, write: (line: Uint8Array, at: number) => string) {
  const all = [];
  for (let at = 0; at < bytes.length; at += LINE_BYTES)
    all.push(write(bytes.subarray(at, at + LINE_BYTES), at));
  return all.join("\n");
}
