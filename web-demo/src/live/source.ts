/** Asks the node that served the page. */

import type { Overview } from "./overview";

export type Answer =
  | { kind: "overview"; overview: Overview }
  | { kind: "locked" | "refused"; message: string }
  | { kind: "silent" };

/** Longer than the node waits for its members. */
const TIMEOUT_MS = 6000;

export async function ask(token: string): Promise<Answer> {
  // `fetch` throws for what cannot be in a header, which would look like a silent node.
  if (!/^(norikv_[!-~]{52})?$/.test(token)) {
    return {
      kind: "locked",
      message: "that is not a token; a token has 59 characters, and begins with `norikv_`",
    };
  }
  try {
    const response = await fetch("ui/overview", {
      headers: token ? { authorization: `Bearer ${token}` } : {},
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    if (response.ok) return { kind: "overview", overview: (await response.json()) as Overview };
    const { message = `status ${response.status}` } = (await response.json()) as {
      message?: string;
    };
    // Without a token, 403 asks for TLS or another host name. No token would help.
    const locked = response.status === 401 || (response.status === 403 && token !== "");
    return { kind: locked ? "locked" : "refused", message };
  } catch {
    return { kind: "silent" };
  }
}
