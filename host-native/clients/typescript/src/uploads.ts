/**
 * Tells a slow upload from a frozen node.
 *
 * JavaScript cannot see an upload's progress: the kernel accepts megabytes at once, and `fetch`
 * reports nothing. So the client probes the node on another connection while a large request is
 * pending, and counts each response as progress. A frozen node fails as fast as for a small request.
 */

import { Exchange } from "./exchange.ts";
import { stopwatch } from "./time.ts";
import type { Send } from "./transport.ts";

/** Smaller bodies fit into a few packets, and are not tracked. */
export const UPLOAD_BYTES_MIN = 4096;

/** 64 kbit/s. An upload that is slower has probably lost its connection to a healthy node. */
const BYTES_PER_MS_MIN = 8;

/** A congested line drops packets, so one lost probe must not end the uploads. */
const PROBES_PER_SILENCE = 4;

export interface Upload {
  /** Whether the node has responded to a probe during the upload. */
  isNodeAlive: boolean;
  end(): void;
}

/** A client's pending uploads to one node. */
export class Uploads {
  readonly #listeners = new Set<() => void>();
  readonly #probes = new Set<Exchange>();
  #pendingBytes = 0;
  #sinceProbeMs = () => Infinity;

  constructor(
    private readonly origin: string,
    private readonly send: Send,
  ) {}

  /** Keeps `exchange` from timing out while the node responds, for at most `extensionMs`. */
  track(
    exchange: Exchange,
    { size, silenceMs, extensionMs }: { size: number; silenceMs: number; extensionMs: number },
  ): Upload {
    const elapsedMs = stopwatch();
    let sharedBytes = (this.#pendingBytes += size);
    const onResponse = () => {
      upload.isNodeAlive = true;
      // The uploads share the line, so each may take as long as all of them.
      sharedBytes = Math.max(sharedBytes, this.#pendingBytes);
      if (elapsedMs() < Math.min(extensionMs, sharedBytes / BYTES_PER_MS_MIN))
        exchange.noteProgress();
    };
    this.#listeners.add(onResponse);
    const timer = setInterval(() => void this.#probe(silenceMs), silenceMs / PROBES_PER_SILENCE);
    const upload: Upload = {
      isNodeAlive: false,
      end: () => {
        clearInterval(timer);
        this.#pendingBytes -= size;
        this.#listeners.delete(onResponse);
        if (this.#listeners.size === 0) for (const probe of this.#probes) probe.close();
      },
    };
    return upload;
  }

  async #probe(silenceMs: number): Promise<void> {
    // Every upload has a timer, but one probe serves them all.
    if (this.#sinceProbeMs() < silenceMs / PROBES_PER_SILENCE / 2) return;
    this.#sinceProbeMs = stopwatch();
    const probe = new Exchange(this.origin, () => silenceMs);
    this.#probes.add(probe);
    try {
      await probe.request(this.send, { method: "GET", path: "/livez", headers: {}, body: null });
      for (const listener of this.#listeners) listener();
    } catch {
      // The uploads time out unless another probe succeeds.
    } finally {
      this.#probes.delete(probe);
    }
  }
}
