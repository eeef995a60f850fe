/** The tour: eight addresses, each of which plays until the event that it names. */

import { html } from "lit";

import found from "../found.json";

export const STEPS = [
  {
    name: "Calm",
    address: found.tour.calm,
    text: "One node leads. Each of its messages refills the timer around a follower.",
  },
  {
    name: "A write",
    address: found.tour.write,
    text: "The leader copies a write into every log, and answers once three of five have it.",
  },
  {
    name: "A killed leader",
    address: found.tour.election,
    text: "Without a leader the timers run out. The first node to notice asks for votes.",
  },
  {
    name: "A split vote",
    address: found.tour.split,
    text: "Two timers run out together, and the votes split. Press play to see a later term settle it.",
  },
  {
    name: "A partition",
    address: found.tour.partition,
    text: "A leader that is cut off cannot commit. When it returns, its unpromised entries go.",
  },
  {
    name: "A torn log",
    address: "storage?acts=1500.tear&until=recovered",
    text: "The power fails in the middle of a write. Recovery keeps all that was promised.",
  },
  {
    name: "A compaction",
    address: "storage?until=compacted",
    text: "Tables pile up, and a compaction merges them so that reads stay short.",
  },
  {
    name: "Gossip",
    address: "gossip?seed=1&members=200&acts=500.kill.90&until=spread",
    text: "A member dies. Nobody is in charge, yet soon everybody knows.",
  },
] as const;

/** `step` counts from 1. */
export function tourBar(step: number, isReached: boolean, leave: () => void) {
  const go = (to: number) => (location.hash = `tour?step=${to}`);
  return html`<section class="strip tour" aria-label="Tour" ?data-reached=${isReached}>
    <select
      aria-label="Step of the tour"
      @change=${(event: Event) => go((event.target as HTMLSelectElement).selectedIndex + 1)}
    >
      ${STEPS.map(({ name }, nth) => html`<option .selected=${nth + 1 === step}>${nth + 1}. ${name}</option>`)}
    </select>
    <p>${STEPS[step - 1]?.text}</p>
    <button ?disabled=${step === 1} @click=${() => go(step - 1)}>Back</button>
    <button
      ?disabled=${step === STEPS.length}
      class=${isReached ? "main" : ""}
      @click=${() => go(step + 1)}
    >
      Next
    </button>
    <button @click=${leave}>Leave</button>
  </section>`;
}
