/** The files of a store, as `src/files.rs` calls them. The engine cannot wait, so they do not. */

/** Where a store keeps its data. */
export interface Storage {
  readonly files: Files;
  readonly reserve: Reserve;
  readonly isDurable: boolean;
}

export interface Files {
  list(): string[];
  /** Fails if the name exists. */
  create(name: string): File;
  open(name: string): File;
  /** Open files can still be read. */
  remove(name: string): void;
  /** Makes all earlier creations and removals durable. */
  syncNames(): void;
  /** Does what the engine cannot wait for. Comes before each call that may change the store. */
  prepare(): void | Promise<void>;
  /** Throws `Gone` if the files were removed or taken before this call, and in every later call. */
  verify(): void | Promise<void>;
  /** Gives up the store. */
  close(): void;
}

export interface File {
  size(): number;
  /** Returns the number of bytes read, which is short only at the file's end. */
  read(buffer: Uint8Array, at: number): number;
  /** Writes all of `bytes`, or throws. */
  write(bytes: Uint8Array, at: number): void;
  truncate(size: number): void;
  sync(): void;
  close(): void;
}

/** Space that is kept free of data, so that a full store can still delete and compact. */
export interface Reserve {
  readonly isHeld: boolean;
  /** Fails if there is no room for it. */
  take(): Promise<void>;
  release(): Promise<void>;
}

/** Room for a flush and for one compaction. */
export const RESERVE_BYTES = 16 << 20;
