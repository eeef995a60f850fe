/** Keeps a sentence on the page long enough to be read. */

import { html } from "lit";

import { caption } from "../kit/parts";
import type { Sentence } from "../run/telling";
import type { ClusterFrame } from "../run/types";
import { colour } from "./ring";

const READING_MS = 1_500;

export class Narrator {
  #sentence: Sentence = ["", ""];
  #since = -Infinity;

  /** The visitor's own acts need not wait. */
  tell(sentence: Sentence, frame: ClusterFrame, isPlaying: boolean) {
    const now = performance.now();
    if (sentence[0] === this.#sentence[0]) this.#sentence = sentence;
    else if (
      !isPlaying ||
      frame.broken ||
      sentence[0].startsWith("You ") ||
      now - this.#since >= READING_MS
    )
      [this.#sentence, this.#since] = [sentence, now];
    const [title, why] = this.#sentence;
    const node = frame.nodes.find(({ id }) => title.startsWith(`Node ${id} `));
    const subject = frame.broken ? title : node ? `Node ${node.id}` : "";
    return caption(
      html`<span class=${node && !frame.broken ? colour(node) : "harm"}>${subject}</span
        >${title.slice(subject.length)}`,
      why,
    );
  }
}
