/** The numbers of the variants in `src/request.rs`. */

export const Read = { get: 0, scan: 1, snapshot: 2, release: 3, keyspaces: 4 } as const;
export const Change = { put: 0, delete: 1, clear: 2, expect: 3, sync: 4, compact: 5 } as const;
