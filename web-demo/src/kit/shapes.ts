/** The shapes that mean the same in every view. */

import { html, svg } from "lit";

export type Shape = "leader" | "follower" | "candidate" | "pre_candidate" | "learner" | "down";

/** The class that colours a term. */
export const hue = (term: number) => `t${term % 4}`;

/** A replica around the origin, in the current colour. */
export function replica(shape: Shape, radius: number, label: number | string = "") {
  const size = Math.max(12, radius * 0.8);
  return svg`<path class="body ${shape}" d=${outline(shape, radius)} />
    <text class="id ${shape}" transform="scale(${size / 12})" y="4.3">${label}</text>`;
}

/** The red cross of a fault, around the origin. */
export function cross(radius: number) {
  const arm = radius * 0.37;
  return svg`<circle r=${radius} class="badge" />
    <path d="M${-arm} ${-arm}L${arm} ${arm}M${arm} ${-arm}L${-arm} ${arm}" class="cross" />`;
}

export const logo = html`<div class="logo">
  <svg width="22" height="22" viewBox="-11 -11 22 22" aria-hidden="true">
    <circle r="8.5" fill="none" stroke="currentColor" stroke-width="4" />
    <circle r="3.2" class="t3 solid" /></svg
  ><span>NoriKV</span>
</div>`;

export function outline(shape: Shape, radius: number): string {
  switch (shape) {
    case "leader":
      return polygon(6, radius * 1.1);
    case "candidate":
    case "pre_candidate":
      return polygon(4, radius * 1.15);
    case "learner":
      return circle(radius * 0.7);
    case "follower":
    case "down":
      return circle(radius);
  }
}

const circle = (r: number) => `M0 ${-r}a${r} ${r} 0 0 1 0 ${2 * r}a${r} ${r} 0 0 1 0 ${-2 * r}`;

function polygon(corners: number, radius: number): string {
  const points = Array.from({ length: corners }, (_, nth) => {
    const angle = (2 * Math.PI * nth) / corners;
    return `${(radius * Math.sin(angle)).toFixed(1)} ${(-radius * Math.cos(angle)).toFixed(1)}`;
  });
  return `M${points.join("L")}Z`;
}
