/** Paints the members on the canvas. Beliefs differ in outline or weight as well as in colour. */

import type { Layout } from "./layout";
import type { Look } from "./scene";

/** From this pitch on, a cell has room for its number. */
const NUMBERED_PX = 48;

export function paint(canvas: HTMLCanvasElement, layout: Layout, looks: readonly Look[]) {
  canvas.width = Math.round(layout.width * devicePixelRatio);
  canvas.height = Math.round(layout.height * devicePixelRatio);
  const pen = canvas.getContext("2d");
  if (!pen) return;
  const style = getComputedStyle(canvas);
  const token = (name: string) => style.getPropertyValue(`--${name}`);
  const [page, line, amber] = [token("page"), token("line"), token("term-3")];
  const colours: Record<Look, { body: string; text: string }> = {
    alive: { body: line, text: token("muted") },
    suspect: { body: amber, text: token("ink") },
    faulty: { body: token("ink"), text: page },
    wrong: { body: token("fault"), text: page },
    unknown: { body: "transparent", text: token("muted") },
  };
  pen.scale(devicePixelRatio, devicePixelRatio);
  pen.font = `12px ${style.fontFamily}`;
  pen.textAlign = "center";
  pen.strokeStyle = amber;
  pen.lineWidth = layout.pitch < NUMBERED_PX ? 1 : 1.5;
  looks.forEach((look, nth) => {
    const [x, y] = layout.centre(nth + 1);
    pen.beginPath();
    outline(pen, look, x, y, layout.radius);
    if (look === "suspect") {
      pen.stroke();
      pen.globalAlpha = 0.22;
    }
    pen.fillStyle = colours[look].body;
    pen.fill();
    pen.globalAlpha = 1;
    if (layout.pitch < NUMBERED_PX) return;
    pen.fillStyle = colours[look].text;
    pen.fillText(String(nth + 1), x, y + 4.3);
  });
}

function outline(pen: CanvasPath, look: Look, x: number, y: number, radius: number) {
  switch (look) {
    case "alive":
    case "suspect":
    case "faulty":
    case "unknown":
      pen.arc(x, y, radius, 0, 2 * Math.PI);
      break;
    case "wrong":
      pen.roundRect(x - radius, y - radius, 2 * radius, 2 * radius, radius / 4);
      break;
    default:
      look satisfies never;
  }
}
