/** A broken promise: when it can be seen, and all that its check said. */

import { html } from "lit";

import { seconds } from "./event-list";
import type { Broken } from "./types";

const NANOS_PER_MS = 1e6;

export const seenAt = ({ seen_at }: Broken) => seen_at / NANOS_PER_MS;

/** Whether a check found it only later, as the final checks do with a history. */
export const isFoundLater = ({ seen_at, at }: Broken) => seen_at < at;

export const faultCard = (broken: Broken) =>
  html`<section class="card fault">
    <h2>Failed check<small>${broken.invariant}, at ${seconds(broken.at / NANOS_PER_MS)}</small></h2>
    <pre tabindex="0" role="group" aria-label="The violation">${broken.text}</pre>
  </section>`;
