/** Asks for a token. */

import { html } from "lit";

import { caption } from "../kit/parts";
import { prose } from "./words";

export function unlock(refusal: string, use: (token: string) => void) {
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.target as HTMLFormElement;
    use(form.querySelector("input")?.value.trim() ?? "");
    form.reset();
  };
  return html`<main class="alone">
    ${caption(
      "This cluster requires a token.",
      prose(
        "your token determines what you can see and change. For full access, use the `token` file created by `norikv init`. The token is kept in memory until you close or reload this tab",
      ),
    )}
    <form class="row" @submit=${submit}>
      <input
        type="password"
        aria-label="Token"
        placeholder="norikv_…"
        autocomplete="off"
        required
        autofocus
      />
      <button class="main">Sign in</button>
    </form>
    <p class="harm" role="alert">${refusal && prose(refusal)}</p>
  </main>`;
}
