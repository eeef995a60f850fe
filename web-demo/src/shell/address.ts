/** An address is `#view?query`. */

export interface Address {
  readonly view: string;
  readonly query: URLSearchParams;
}

export function parse(hash: string): Address {
  const [view = "", ...rest] = hash.replace(/^#/, "").split("?");
  const query = new URLSearchParams(rest.join("?"));
  // This scenario has no cluster; the gossip view runs its members.
  if (query.get("scenario") === "thousand-member-gossip") return parse("gossip?members=1000");
  return { view: view || "cluster", query };
}

export const spell = ({ view, query }: Address) => `#${view}?${query.toString()}`;

/** Translates the released form of an address, such as `?seed=7&to=end`. */
export function fromSearch(search: string): string {
  const query = new URLSearchParams(search);
  const [cluster, to] = [query.get("cluster"), query.get("to")];
  if (query.has("scenario")) query.delete("seed");
  else if (query.has("seed")) query.set("run", "swarm");
  else if (cluster !== null) {
    query.set("run", "groups");
    query.set("seed", cluster);
  }
  if (to !== null) query.set(to === "end" ? "at" : "step", to);
  return spell({ view: "cluster", query });
}
