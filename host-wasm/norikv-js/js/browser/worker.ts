/** The worker of one `open`. */

import { loadFrom } from "./load.ts";
import { Member } from "./member.ts";
import { type Command, type Outcome, outcomeOf } from "./messages.ts";

let member: Member | undefined;

onmessage = async ({ data }: MessageEvent<Command>) => postMessage(await outcomeOf(run(data)));

async function run(command: Command): Promise<Outcome> {
  if (command === "close") await member?.close();
  else if ("open" in command) {
    loadFrom(command.wasm);
    member = await Member.join(command.open);
  } else if (member) return member.send(command);
  return true;
}
