/** Draws the home page's first frame into `index.html`, and starts the module's download early. */

import type { Plugin } from "vite";

import { along, at, place, RADIUS, VIEW_BOX } from "../src/cluster/layout.ts";
import { hue, outline } from "../src/kit/shapes.ts";
import { OPENS_AT_MS } from "../src/run/goal.ts";
import { open } from "./engine.ts";

export const firstPicture: Plugin = {
  name: "first-picture",
  transformIndexHtml(html, { bundle = {} }) {
    const module = Object.values(bundle).find(
      (file) =>
        file.type === "asset" && file.originalFileNames.some((name) => name.includes("slim/")),
    );
    const attrs = {
      rel: "preload",
      as: "fetch",
      crossorigin: true,
      href: `./${module?.fileName ?? ""}`,
    };
    return {
      html: html.replace("<!-- first picture -->", picture()),
      tags: module ? [{ tag: "link", attrs, injectTo: "head" }] : [],
    };
  },
};

function picture() {
  const { nodes } = open("").frameAt(OPENS_AT_MS);
  const ids = nodes.map(({ id }) => id);
  const point = (id: number) => place(id, ids, []);
  const links = ids.flatMap((one) =>
    ids
      .filter((other) => other > one)
      .map((other) => {
        const ends = [0, 1].map((share) => along(point(one), point(other), share));
        return `M${ends.map(({ x, y }) => `${x.toFixed(1)} ${y.toFixed(1)}`).join("L")}`;
      }),
  );
  const bodies = nodes.map(
    ({ id, role, term }) =>
      `<g class="node ${hue(term)}" transform="${at(point(id))}"><circle r="${RADIUS + 10}" class="track"/>` +
      `<path class="body ${role}" d="${outline(role === "spare" ? "learner" : role, RADIUS)}"/>` +
      `<text class="id ${role}" transform="scale(2.13)" y="4.3">${id}</text></g>`,
  );
  return `<svg class="ring" viewBox="${VIEW_BOX}" aria-hidden="true"><path class="wire" d="${links.join("")}"/>${bodies.join("")}</svg>`;
}
