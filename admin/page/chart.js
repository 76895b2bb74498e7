// A small live chart: one value over the last two minutes.
import { count, make, rate } from "./show.js";

const windowS = 120; // seconds that are shown
const gapS = 10; // without a value for so long the line is broken
const high = 84, edge = 4, top = 16, bottom = 18; // pixels
const svgNames = "http://www.w3.org/2000/svg";

function draw(name, attributes = {}, text = "") {
  const e = document.createElementNS(svgNames, name);
  for (const [key, value] of Object.entries(attributes)) e.setAttribute(key, value);
  e.textContent = text;
  return e;
}

// round is the least round number that is not below n.
function round(n) {
  const ten = 10 ** Math.floor(Math.log10(Math.max(n, 1)));
  return ten * [1, 1.5, 2, 3, 4, 5, 6, 8, 10].find((m) => m * ten >= n);
}

export class Chart {
  // figure is filled; what is what a second is of.
  constructor(figure, what) {
    this.what = what;
    this.values = []; // { at, value }; at in seconds, rising
    this.last = make("b", "", "–");
    this.svg = draw("svg", { role: "img" });
    figure.append(make("figcaption", "", make("span", "", what + " per second"), this.last), this.svg);
    new ResizeObserver(() => this.draw()).observe(figure);
  }

  // add takes in a value for the time at. One that is earlier than the last begins
  // anew: the server has been started again.
  add(at, value) {
    const n = this.values.length;
    if (n && at <= this.values[n - 1].at) this.values = [];
    this.values.push({ at, value });
    this.values = this.values.filter((v) => v.at >= at - windowS - gapS);
    this.draw();
  }

  draw() {
    const wide = Math.max(Math.floor(this.svg.clientWidth), 60);
    const end = this.values.at(-1)?.at ?? 0;
    const most = Math.max(0, ...this.values.map((v) => v.value)), scale = round(most);
    const x = (at) => wide - edge - ((end - at) / windowS) * (wide - edge);
    const y = (value) => top + high - (value / scale) * high;
    this.svg.setAttribute("viewBox", `0 0 ${wide} ${top + high + bottom}`);
    const parts = [
      draw("line", { class: "grid", x1: 0, x2: wide, y1: y(scale), y2: y(scale) }),
      draw("line", { class: "grid", x1: 0, x2: wide, y1: y(scale / 2), y2: y(scale / 2) }),
      draw("line", { class: "axis", x1: 0, x2: wide, y1: y(0), y2: y(0) }),
      draw("text", { x: 0, y: top - 5 }, count(scale)),
      draw("text", { x: 0, y: top + high + 14 }, "2 min ago"),
      draw("text", { x: wide, y: top + high + 14, "text-anchor": "end" }, "now"),
    ];
    for (const piece of this.pieces()) {
      const line = piece.map((v) => `${x(v.at).toFixed(1)} ${y(v.value).toFixed(1)}`).join("L");
      parts.push(draw("path", { class: "area", d: `M${x(piece[0].at)} ${y(0)}L${line}L${x(piece.at(-1).at)} ${y(0)}Z` }), draw("path", { class: "line", d: "M" + line }));
    }
    if (this.values.length) parts.push(draw("circle", { class: "tip", cx: x(end), cy: y(this.values.at(-1).value), r: 3 }));
    this.svg.replaceChildren(...parts);
    this.tell(most);
  }

  // pieces are the stretches without a gap.
  pieces() {
    const pieces = [];
    for (const v of this.values) {
      const last = pieces.at(-1);
      if (last && v.at - last.at(-1).at < gapS) last.push(v);
      else pieces.push([v]);
    }
    return pieces;
  }

  tell(most) {
    const last = this.values.at(-1);
    this.last.textContent = last ? rate(last.value) : "–";
    this.svg.setAttribute("aria-label", last ? `${this.what} per second: now ${rate(last.value)}, peak ${rate(most)} in two minutes` : `${this.what} per second: no data yet`);
  }
}
