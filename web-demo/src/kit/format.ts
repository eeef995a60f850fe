/** Numbers and lists as the page's sentences write them. */

const NUMBERS = new Intl.NumberFormat("en");
const LISTS = new Intl.ListFormat("en-GB");

export const number = (value: number) => NUMBERS.format(value);

export const count = (value: number, one: string, many = `${one}s`) =>
  `${number(value)} ${value === 1 ? one : many}`;

/** "node 2", or "nodes 2, 3 and 4". */
export const named = (noun: string, ids: readonly number[]) =>
  `${noun}${ids.length === 1 ? "" : "s"} ${LISTS.format(ids.map(String))}`;

export const duration = (ms: number) =>
  ms < 1000 ? `${Math.max(0, Math.round(ms))} ms` : `${(ms / 1000).toFixed(1)} s`;

export const capital = (text: string) => text.charAt(0).toUpperCase() + text.slice(1);

export const reason = (error: unknown) => (error instanceof Error ? error.message : String(error));
