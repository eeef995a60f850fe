/**
 * Limits how many tabs watch the same node.
 *
 * Over HTTP/1.1, all tabs of a browser share six connections per origin, and each watch holds one.
 * Six watches would block every other request, so a healthy node would appear to be down.
 *
 * Tabs coordinate over a `BroadcastChannel`, because Web Locks are unavailable over plain HTTP.
 */

export const WATCHING_TABS_MAX = 3;

interface Announcement {
  id: number;
  isWatching: boolean;
}

/**
 * Announces a watch to the other tabs, and returns a function that withdraws it. Calls `evict` once
 * newer watches fill all slots. The newest watch always runs, so a crashed tab cannot block it.
 */
export function claimWatchSlot(evict: () => void) {
  if (isMultiplexed()) return undefined;
  const id = Math.random();
  const channel = new BroadcastChannel("norikv-watches");
  const newer = new Set<number>();
  channel.onmessage = ({ data }: MessageEvent<Announcement>) => {
    if (data.isWatching) newer.add(data.id);
    else newer.delete(data.id);
    if (newer.size >= WATCHING_TABS_MAX) evict();
  };
  const announce = (isWatching: boolean) =>
    channel.postMessage({ id, isWatching } satisfies Announcement);

  const claim = new AbortController();
  const { signal } = claim;
  addEventListener("pagehide", () => announce(false), { signal });
  addEventListener("pageshow", () => announce(true), { signal });
  signal.addEventListener("abort", () => {
    announce(false);
    channel.close();
  });
  announce(true);
  return () => claim.abort();
}

function isMultiplexed() {
  const [page] = performance.getEntriesByType("navigation") as PerformanceNavigationTiming[];
  return page?.nextHopProtocol === "h2" || page?.nextHopProtocol === "h3";
}
