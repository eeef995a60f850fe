/** What happens, and why. Running figures stay out of the title, which screen readers announce. */

import { count, duration, number } from "../kit/format";
import type { Scene } from "./scene";

type Sentence = [title: string, why: string];

export function sentence(scene: Scene, about: number): Sentence {
  const { recording, now } = scene;
  if (now.violation) return ["A member violated the protocol.", now.violation];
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
      `All ${number(all)} knew after ${since(died?.verdict.end ?? now.at)}. There was no coordinator: each member told only a few others.`,
    ];
  }
  if (faulty > 0) {
    return [
      `Member ${member} is declared faulty.`,
      `${ago} The suspicion timeout has expired, and ${number(faulty)} of ${number(all)} have marked it faulty.`,
    ];
  }
  if (suspect === all) {
    return [
      `Everyone suspects member ${member}.`,
      `${ago} It might just be slow, so it is given time to refute the suspicion.`,
    ];
  }
  if (suspect > 0) {
    return [
      `A rumour spreads: member ${member} is not responding.`,
      `${ago} ${number(suspect)} of ${number(all)} suspect it, and each tells ${recording.setup.fanout} others at a time.`,
    ];
  }
  return [
    `Member ${member} is dead, and nobody knows yet.`,
    `${ago} Each member pings one peer per second, so one of them will soon notice.`,
  ];
}

function life({ beliefs }: Scene, member: number): Sentence {
  const all = beliefs.observers(member);
  const doubting = all - beliefs.holding("alive", member);
  if (doubting === 0) {
    return [
      `Everyone considers member ${member} alive.`,
      `It is running, and is listed as alive by ${count(all, "other")}.`,
    ];
  }
  return [
    `Member ${member} is running, but not everyone knows.`,
    `${number(doubting)} of ${number(all)} list it as suspect or faulty. When it finds out, it gossips a refutation.`,
  ];
}

function stalls({ recording, now }: Scene): Sentence {
  const { run, setup, story } = recording;
  const start = recording.moment(story.latest(now.at, ["stalled"])?.at ?? 0);
  const mistakes = now.mistakes - start.mistakes;
  if (mistakes > 0) {
    return [
      `${run.lifeguard ? "Despite" : "Without"} Lifeguard, healthy members are marked faulty.`,
      `${count(mistakes, "false positive")} so far. A stalled member gets no responses, marks its peers faulty, and later gossips that.`,
    ];
  }
  if (run.lifeguard && now.at - start.at >= setup.stall_ms) {
    return [
      "With Lifeguard, no healthy member is marked faulty.",
      "A member that gets no responses assumes that it may be the slow one. It pings less often, and waits for others to confirm.",
    ];
  }
  return [
    `${count(now.truth.stalled.length, "member stalls", "members stall")}, so the others seem unresponsive.`,
    `Their packets are held back for ${setup.stall_ms / 1000} of every ${setup.cycle_ms / 1000} seconds while their clocks keep running, so their pings fail.`,
  ];
}

function calm({ beliefs, now }: Scene): Sentence {
  const { loss_percent, dead } = now.truth;
  if (loss_percent > 0) {
    return [
      `The network loses ${loss_percent} % of all packets.`,
      `An unresponsive member is pinged again, directly and indirectly, before it is suspected. ${count(now.mistakes, "false positive")} so far.`,
    ];
  }
  return [
    `${count(beliefs.members - dead.length, "member is", "members are")} running. Kill one.`,
    "Each pings one peer per second, whatever the cluster size. There is no coordinator.",
  ];
}
