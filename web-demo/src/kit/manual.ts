/** Links into the manual. Its site has the page in `demo/`; elsewhere they lead to the repository. */

import { html } from "lit";

const REPOSITORY = "https://github.com/norikv/norikv/blob/main";

export const PAGES = {
  Raft: "docs/embed/nori-raft",
  SWIM: "docs/embed/nori-swim",
  transactions: "docs/internals/transactions",
};

export function manual(topic: keyof typeof PAGES, words: string = topic) {
  const isInSite = /\/demo\/(index\.html)?$/.test(location.pathname);
  const href = isInSite ? `../${PAGES[topic]}.html` : `${REPOSITORY}/${PAGES[topic]}.md`;
  return html`<a href=${href} target="_blank" title="In the manual">${words}</a>`;
}
