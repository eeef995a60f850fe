/** A key as text. What would be invisible, or would turn the text around, shows as marked bytes. */

import { html } from "lit";

import { decode, encode } from "./bytes";
import { hex, latin1 } from "./client";

const HIDDEN = /((?:[\p{C}\p{Default_Ignorable_Code_Point}]|[^\S ]|^ | $)+)/u;
const NOT_ASCII = /((?:[^ -~]|^ | $)+)/;

export function name(key: Uint8Array) {
  const text = decode(key);
  const parts = text?.split(HIDDEN) ?? latin1(key).split(NOT_ASCII);
  const escape = (part: string) => {
    const bytes =
      text === undefined ? Array.from(part, (char) => char.charCodeAt(0)) : encode(part);
    return html`<span class="escape"
      >${Array.from(bytes, (byte) => `\\x${hex(byte)}`).join("")}</span
    >`;
  };
  return html`<bdi class="name">${parts.map((part, nth) => (nth % 2 ? escape(part) : part))}</bdi>`;
}
