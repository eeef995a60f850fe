/** The transport for browsers. */

import type { Send } from "./transport.ts";

/** The part of `fetch` that the client uses. */
export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

export function overFetch(fetch: Fetch): Send {
  return (origin, { path, ...request }, receiver) => {
    const controller = new AbortController();
    let resume: (() => void) | undefined;

    async function transfer(): Promise<void> {
      const { signal } = controller;
      // A redirect could take the token and the value to any host.
      const init = { ...request, signal, redirect: "manual", cache: "no-store" } as const;
      const { status, headers, body } = await fetch(origin + path, init);
      // `fetch` has decoded the body, but keeps the header.
      const get = (name: string) => (name === "content-encoding" ? null : headers.get(name));
      receiver.onHead(status, { get });
      const reader = body?.getReader();
      for (let chunk; (chunk = (await reader?.read())?.value);) {
        if (!receiver.onData(chunk)) await new Promise<void>((resolve) => (resume = resolve));
      }
      receiver.onEnd();
    }

    transfer().catch((error: unknown) => {
      const { cause = error } = error as Error;
      const { message, code } = cause as { message?: string; code?: string };
      const reason = [message, code].find(Boolean) ?? "the request failed";
      // Browsers and Bun may repeat a request by themselves, so their errors prove nothing.
      const isUnsent = cause !== error && UNSENT.test(`${code ?? ""} ${reason}`);
      receiver.onFailure(reason, isUnsent ? "connect" : "sent");
    });
    return { resume: () => resume?.(), abort: () => controller.abort() };
  };
}

/** How the `fetch` of Node and Deno reports that it made no connection. */
const UNSENT = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN) |error \(Connect\)/;
