/** How both benchmarks sum up their rounds. */

export const median = (all: number[]) => all.toSorted((a, b) => a - b)[all.length >> 1] ?? NaN;
export const digits = (figure: number) =>
  figure.toLocaleString("en", { maximumSignificantDigits: 3 });
