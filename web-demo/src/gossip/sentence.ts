/** What happens, and why. Running figures stay out of the title, which screen readers announce. */

import { count, duration, number } from "../kit/format";
import type { Scene } from "./scene";

type Sentence = [title: string, why: string];

export function sentence(scene: Scene, about: number): Sentence {
  const { recording, now } = scene;
  if (now.violation) return ["A member broke a rule of the protocol.", now.violation];
  if (recording.ended && now === recording.last) {
    return ["The recording is full.", "Drag the playhead back, or start over."];
  }
  if (about) return scene.isDead(about) ? death(scene, about) : life(scene, about);
  return now.truth.stalled.length > 0 ? stalls(scene) : calm(scene);
}

function death({ recording, beliefs, now }: Scene, member: number): Sentence {
  const died = recording.story.deaths.findLast(
    (each) => each.member === member && each.at <= now.at,
  );
  const since = (at: number) => duration(at - (died?.at ?? 0));
  const all = beliefs.observers(member);
  const [suspect, faulty] = [beliefs.holding("suspect", member), beliefs.holding("faulty", member)];
  const ago = `It died ${since(now.at)} ago.`;
  if (all === 0) return [`Member ${member} is dead.`, "No running member has heard of it."];
  if (faulty === all) {
    return [
      `Everyone knows that member ${member} is dead.`,
      `All ${number(all)} knew after ${since(died?.verdict.end ?? now.at)}. Nobody was in charge, and each told only a few others.`,
    ];
  }
  if (faulty > 0) {
    return [
      `Member ${member} is declared faulty.`,
      `${ago} Its time to object has run out, and ${number(faulty)} of ${number(all)} have given it up.`,
    ];
  }
  if (suspect === all) {
    return [
      `Everyone suspects member ${member}, and waits.`,
      `${ago} For all they know it is only slow, so it gets time to object.`,
    ];
  }
  if (suspect > 0) {
    return [
      `A rumour spreads: member ${member} does not answer.`,
      `${ago} ${number(suspect)} of ${number(all)} suspect it, and each tells ${recording.setup.fanout} others at a time.`,
    ];
  }
  return [
    `Member ${member} is dead, and nobody knows yet.`,
    `${ago} Each member pings one other a second, so one of them will soon miss it.`,
  ];
}

function life({ beliefs }: Scene, member: number): Sentence {
  const all = beliefs.observers(member);
  const doubting = all - beliefs.holding("alive", member);
  if (doubting === 0) {
    return [
      `Everyone takes member ${member} for alive.`,
      `It is running, and ${count(all, "other")} can tell you so.`,
    ];
  }
  return [
    `Member ${member} is running, but not all believe it.`,
    `${number(doubting)} of ${number(all)} doubt it. When it hears of that, it objects, and the objection spreads like any news.`,
  ];
}

function stalls({ recording, now }: Scene): Sentence {
  const { run, setup, story } = recording;
  const start = recording.moment(story.latest(now.at, ["stalled"])?.at ?? 0);
  const mistakes = now.mistakes - start.mistakes;
  if (mistakes > 0) {
    return [
      `${run.lifeguard ? "Despite" : "Without"} Lifeguard, healthy members are called faulty.`,
      `${count(mistakes, "wrong verdict")} so far. A stalled member hears no answers, blames the others, and later spreads that.`,
    ];
  }
  if (run.lifeguard && now.at - start.at >= setup.stall_ms) {
    return [
      "With Lifeguard, no healthy member is called faulty.",
      "A member that hears no answers doubts itself. It pings less often, and waits for others to confirm.",
    ];
  }
  return [
    `${count(now.truth.stalled.length, "member stalls", "members stall")}, so the others seem silent.`,
    `Their packets are held back for ${setup.stall_ms / 1000} of every ${setup.cycle_ms / 1000} seconds while their clocks run on, so their pings fail.`,
  ];
}

function calm({ beliefs, now }: Scene): Sentence {
  const { loss_percent, dead } = now.truth;
  if (loss_percent > 0) {
    return [
      `The network loses ${loss_percent} % of all packets.`,
      `A silent member is pinged again, and through others, before it is suspected. ${count(now.mistakes, "wrong verdict")} so far.`,
    ];
  }
  return [
    `${count(beliefs.members - dead.length, "member keeps", "members keep")} watch. Kill one.`,
    "Each pings one other a second, however many there are. Nobody is in charge.",
  ];
}
