/** The keys and values of both benchmarks. */

export const hex = (n: number) =>
  (Math.imul(n + 1, 0x9e3779b1) >>> 0).toString(16).padStart(8, "0");
/** 16 bytes, in scattered order. */
export const key = (n: number) => hex(n) + hex(~n);
/** 100 bytes, of which half repeat. */
export const value = (key: string) => {
  const half = Array.from({ length: 7 }, (_, at) => hex(parseInt(key.slice(0, 8), 16) * 7 + at));
  return half.join("").slice(0, 50).repeat(2);
};

export const times = <T>(length: number, make: (at: number) => T) =>
  Array.from({ length }, (_, at) => make(at));
