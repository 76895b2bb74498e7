// A chart of one rate over the last hour, or since the server started.
import { count, duration, make, rate } from "./show.js";

const top = 16, bottom = 20, labelSpacing = 76; // pixels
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

// drawTimes marks round clock times, as many as fit, for the span of seconds before end.
function drawTimes(end, span, width, x, axis) {
  const step = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900].find((s) => (s / span) * width >= labelSpacing) ?? 1800;
  const format = { hour: "2-digit", minute: "2-digit", hourCycle: "h23", ...(step < 60 && { second: "2-digit" }) };
  const margin = step < 60 ? 26 : 17, marks = []; // half of a label's width
  for (let time = Math.ceil((end - span) / step) * step; time <= end; time += step) {
    const at = x(end - time), label = new Date(time * 1000).toLocaleTimeString("en", format);
    marks.push(draw("line", { class: "tick", x1: at, x2: at, y1: axis, y2: axis + 4 }),
      draw("text", { class: "time", x: Math.min(Math.max(at, margin), width - margin), y: axis + 16, "text-anchor": "middle" }, label));
  }
  return marks;
}

export class Chart {
  // what is "grants" or "waits".
  constructor(figure, what) {
    this.what = what;
    this.points = []; // { from, to, value }; times in seconds before end
    this.end = 0; // a Unix time
    this.latest = make("b");
    this.svg = draw("svg", { role: "img" });
    figure.append(make("figcaption", "", make("span", "", what + " per second"), this.latest), this.svg);
    new ResizeObserver(() => this.draw()).observe(figure);
  }

  // show takes the response to /status/rates.
  show(rates) {
    const end = rates.at(-1)?.ago_s ?? 0;
    this.end = Date.now() / 1000 - end;
    this.points = rates.map((r) => ({ from: r.ago_s - end + r.for_s, to: r.ago_s - end, value: r[this.what + "_per_s"] }));
    this.draw();
  }

  draw() {
    const width = Math.max(Math.floor(this.svg.clientWidth), 60), span = Math.max(this.points[0]?.from ?? 0, 1);
    const height = Math.max(this.svg.clientHeight - top - bottom, 1);
    const peak = Math.max(0, ...this.points.map((p) => p.value)), scale = round(peak);
    const x = (secondsAgo) => (1 - secondsAgo / span) * width;
    const y = (value) => top + height - (value / scale) * height;
    const rule = (kind, value) => draw("line", { class: kind, x1: 0, x2: width, y1: y(value), y2: y(value) });
    this.svg.setAttribute("viewBox", `0 0 ${width} ${top + height + bottom}`);
    this.svg.replaceChildren(rule("grid", scale), rule("grid", scale / 2), rule("axis", 0),
      draw("text", { x: 0, y: top - 5 }, count(scale)),
      ...(this.points.length > 0 ? drawTimes(this.end, span, width, x, y(0)) : []),
      ...stretches(this.points).flatMap((points) => drawStretch(points, x, y)));
    if (this.points.some((p) => p.value === null)) {
      const ongoing = this.points.at(-1).value === null;
      this.svg.append(draw("text", { class: ongoing ? "legend ongoing" : "legend", x: width, y: top - 5, "text-anchor": "end" },
        ongoing ? "not serving now" : "grey: was not serving"));
    }
    const latest = this.points.at(-1)?.value ?? null;
    this.latest.textContent = latest === null ? "–" : rate(latest);
    this.svg.ariaLabel = `${this.what} per second: now ${this.latest.textContent}, peak ${rate(peak)} since ${ago(span)}`;
  }
}

function drawStretch(points, x, y) {
  const left = x(points[0].from), right = x(points.at(-1).to);
  if (points[0].value === null) {
    // Red is for what needs attention, and an outage that is over does not.
    const kind = points.at(-1).to === 0 ? "outage ongoing" : "outage";
    return [draw("rect", { class: kind, x: left, y: top, width: Math.max(right - left, 2), height: y(0) - top })];
  }
  const line = `${left} ${y(points[0].value)}` + points.map((p) => `L${x(p.to).toFixed(1)} ${y(p.value).toFixed(1)}`).join("");
  return [draw("path", { class: "area", d: `M${left} ${y(0)}L${line}V${y(0)}Z` }), draw("path", { class: "line", d: "M" + line })];
}
