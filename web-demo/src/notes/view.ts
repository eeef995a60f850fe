/** The notes view: the npm package on this device's disk. Nothing here is simulated. */

import { html } from "lit";
import type { Database } from "norikv";

import { caption } from "../kit/parts";
import { View } from "../kit/view";
import "./style.css";

const SHOWN_MAX = 100;
const REFRESH_MS = 500;

export default class extends View {
  #db: Promise<Database> | undefined;
  /** Keys and texts, the newest first. A key begins with the time of writing. */
  #notes: [string, string][] | undefined;
  #timer: ReturnType<typeof setInterval> | undefined;

  override connectedCallback() {
    super.connectedCallback();
    this.classList.add("notes");
    this.#db = import("norikv").then(({ open }) => open("notes", { sync: true }));
    // Other tabs write too.
    this.#timer = setInterval(() => void this.#use(), REFRESH_MS);
    void this.#use();
  }

  override disconnectedCallback() {
    super.disconnectedCallback();
    clearInterval(this.#timer);
    this.#db?.then((db) => db.close()).catch(() => undefined);
  }

  address() {
    return new URLSearchParams();
  }

  press() {
    return false;
  }

  override render() {
    const why =
      "This is a real database, stored on your device. Open a second tab to see the same notes.";
    const remove = (key: string) => this.#use((db) => db.delete(key));
    return html`<main>
      ${caption("Write a note, close the tab, come back.", why)}
      <form @submit=${this.#write}>
        <input name="note" aria-label="Note" required autocomplete="off" maxlength="500" />
        <button class="main" ?disabled=${!this.#notes}>Save</button>
      </form>
      <ul aria-label="Notes">
        ${this.#notes?.map(
          ([key, text]) =>
            html`<li class="card">
              <span>${text}</span>
              <time class="muted">${new Date(key.split(" ")[0] ?? "").toLocaleString()}</time>
              <button @click=${() => remove(key)}>Delete</button>
            </li>`,
        )}
      </ul>
    </main>`;
  }

  async #write(event: SubmitEvent) {
    event.preventDefault();
    const form = event.target as HTMLFormElement;
    const text = new FormData(form).get("note") as string;
    await this.#use(async (db) => {
      await db.put(`${new Date().toISOString()} ${crypto.randomUUID()}`, text);
      form.reset();
    });
  }

  /** Makes a change, and shows the notes after it. */
  async #use(change?: (db: Database) => Promise<void>) {
    try {
      const db = await this.#db;
      if (!db) return;
      await change?.(db);
      this.#notes = await db.scan({ reverse: true, limit: SHOWN_MAX }).toArray();
      this.requestUpdate();
    } catch (error) {
      if (!change) clearInterval(this.#timer);
      this.warn(error);
    }
  }
}
