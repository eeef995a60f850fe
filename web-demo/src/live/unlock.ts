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
      "This cluster needs a token.",
      prose(
        "the page shows what the token allows; the file `token` that `norikv init` wrote allows everything. The page forgets the token when you leave or reload it",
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
      <button class="main">Show the cluster</button>
    </form>
    <p class="harm" role="alert">${refusal && prose(refusal)}</p>
  </main>`;
}
