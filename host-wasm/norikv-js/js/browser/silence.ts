/** Tells a worker that will never answer from one that is still on its way. No event does that. */

/**
 * Resolves to true once the script at `url` has arrived and has had time to start. Resolves to false
 * if `answered` comes first, or if the page cannot fetch the script.
 */
export async function staysSilent(url: string, answered: AbortSignal): Promise<boolean> {
  try {
    await pause(answered);
    // This takes as long as the worker's own request, which began earlier.
    await (await fetch(url, { signal: answered })).arrayBuffer();
    // A single timer could overtake the answer in a page that was blocked.
    for (let count = 0; count < START_PAUSES; count++) await pause(answered);
    return true;
  } catch {
    return false;
  }
}

async function pause(signal: AbortSignal) {
  await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  signal.throwIfAborted();
}

const PAUSE_MS = 500;
const START_PAUSES = 10;
