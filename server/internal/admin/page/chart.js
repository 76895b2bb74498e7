// A chart of one rate over the last hour, or since the server started.
import { count, duration, make, rate } from "./show.js";

const height = 84, top = 16, bottom = 18; // pixels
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

// stretches splits points where they change between known and unknown.
function stretches(points) {
  const all = [];
  for (const p of points) {
    const last = all.at(-1);
    if (last && (last[0].value === null) === (p.value === null)) last.push(p);
    else all.push([p]);
  }
  return all;
}

const ago = (seconds) => (seconds < 90 ? duration(seconds) : Math.round(seconds / 60) + " min") + " ago";

export class Chart {
  // what is "grants" or "waits".
  constructor(figure, what) {
    this.what = what;
    this.points = []; // { from, to, value }; times in seconds ago
    this.latest = make("b");
    this.svg = draw("svg", { role: "img" });
    figure.append(make("figcaption", "", make("span", "", what + " per second"), this.latest), this.svg);
    new ResizeObserver(() => this.draw()).observe(figure);
  }

  // show takes the response to /status/rates.
  show(rates) {
    const end = rates.at(-1)?.ago_s;
    this.points = rates.map((r) => ({ from: r.ago_s - end + r.for_s, to: r.ago_s - end, value: r[this.what + "_per_s"] }));
    this.draw();
  }

  draw() {
    const width = Math.max(Math.floor(this.svg.clientWidth), 60), span = Math.max(this.points[0]?.from ?? 0, 1);
    const peak = Math.max(0, ...this.points.map((p) => p.value)), scale = round(peak);
    const x = (secondsAgo) => (1 - secondsAgo / span) * width;
    const y = (value) => top + height - (value / scale) * height;
    const rule = (kind, value) => draw("line", { class: kind, x1: 0, x2: width, y1: y(value), y2: y(value) });
    this.svg.setAttribute("viewBox", `0 0 ${width} ${top + height + bottom}`);
    this.svg.replaceChildren(rule("grid", scale), rule("grid", scale / 2), rule("axis", 0),
      draw("text", { x: 0, y: top - 5 }, count(scale)),
      draw("text", { x: 0, y: y(0) + 14 }, ago(span)),
      draw("text", { x: width, y: y(0) + 14, "text-anchor": "end" }, "now"),
      ...stretches(this.points).flatMap((points) => drawStretch(points, x, y)));
    if (this.points.some((p) => p.value === null)) {
      this.svg.append(draw("text", { class: "legend", x: width, y: top - 5, "text-anchor": "end" }, "red: not serving"));
    }
    const latest = this.points.at(-1)?.value ?? null;
    this.latest.textContent = latest === null ? "–" : rate(latest);
    this.svg.ariaLabel = `${this.what} per second: now ${this.latest.textContent}, peak ${rate(peak)} since ${ago(span)}`;
  }
}

function drawStretch(points, x, y) {
  const left = x(points[0].from), right = x(points.at(-1).to);
  if (points[0].value === null) return [draw("rect", { class: "outage", x: left, y: top, width: Math.max(right - left, 2), height })];
  const line = `${left} ${y(points[0].value)}` + points.map((p) => `L${x(p.to).toFixed(1)} ${y(p.value).toFixed(1)}`).join("");
  return [draw("path", { class: "area", d: `M${left} ${y(0)}L${line}V${y(0)}Z` }), draw("path", { class: "line", d: "M" + line })];
}
