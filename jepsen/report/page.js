"use strict";
// Draws the pictures from the data in the page, again after each change of the
// part that is shown or of the window's width. Nothing is kept in the pictures.
(() => {
  const byId = (id) => document.getElementById(id);
  const data = JSON.parse(byId("data").textContent);
  const left = 104, right = 28, axis = 20; // room around each picture, pixels
  const laneHigh = 6, nodeHigh = 34, chartHigh = 110;
  const shortest = 0.02; // seconds that can be shown
  const keyHigh = 16, keysAtOnce = 15, logsAtOnce = 500;
  const kindsOf = (kind) => data.events.filter((e) => e.kind === kind);
  const calms = kindsOf("calm"), terms = kindsOf("leader"), faults = data.events.filter((e) => e.fault);
  const said = byId("said");
  let from = 0, until = data.end, width = 0, chosen = -1, keysShown = keysAtOnce;

  const x = (t) => left + (t - from) / (until - from) * (width - left - right);
  const time = (px) => from + (px - left) / (width - left - right) * (until - from);
  const shown = (e) => e.until >= from && e.from <= until;
  const say = (text) => { said.textContent = text; };
  const pixel = (event, svg) => event.clientX - svg.getBoundingClientRect().left;

  // make adds an SVG element to another.
  function make(to, name, attributes = {}, text = "") {
    const e = document.createElementNS("http://www.w3.org/2000/svg", name);
    for (const [key, value] of Object.entries(attributes)) e.setAttribute(key, value);
    if (text) e.textContent = text;
    to.append(e);
    return e;
  }

  // box adds a rectangle for a stretch of time, cut to what is shown.
  function box(to, a, b, y, high, attributes, least = 1) {
    const x0 = Math.max(x(a), left), x1 = Math.min(Math.max(x(b), x0 + least), width - right);
    return make(to, "rect", { x: x0, y, width: Math.max(x1 - x0, 0), height: high, ...attributes });
  }

  // words says what something is, when.
  function words(e, text) {
    const at = e.from.toFixed(3) + " s" + (e.until > e.from ? " to " + e.until.toFixed(3) + " s" : "");
    return at + ": " + text;
  }

  // reachable makes an element tell what it is, to the mouse and to the keyboard.
  // Of a picture's marks one takes part in the order of Tab, arrows go to the others.
  function reachable(element, id, text, act = () => {}) {
    make(element, "title", {}, text);
    const first = !element.ownerSVGElement.querySelector("[data-id]");
    element.setAttribute("data-id", id);
    element.setAttribute("tabindex", first ? 0 : -1);
    element.setAttribute("role", "img");
    element.setAttribute("aria-label", text);
    element.addEventListener("pointerenter", () => say(text));
    element.addEventListener("focus", () => say(text));
    element.addEventListener("click", () => { say(text); act(); });
    return element;
  }

  function arrows(event) {
    const step = { ArrowLeft: -1, ArrowUp: -1, ArrowRight: 1, ArrowDown: 1 }[event.key];
    const marks = [...event.currentTarget.querySelectorAll("[data-id]")];
    const next = marks[marks.indexOf(document.activeElement) + step];
    if (!step || !marks.includes(document.activeElement)) return;
    event.preventDefault();
    if (!next) return;
    document.activeElement.setAttribute("tabindex", -1);
    next.setAttribute("tabindex", 0);
    next.focus();
  }

  // begin makes an empty picture of so many pixels in height, with its axis of time
  // and what is behind everything.
  function begin(panel, high, label, shaded) {
    const svg = make(byId(panel), "svg", { height: high + axis, role: "group", "aria-label": label });
    svg.setAttribute("viewBox", `0 0 ${width} ${high + axis}`);
    svg.addEventListener("keydown", arrows);
    svg.addEventListener("pointerdown", drag);
    for (const e of calms.filter(shown)) {
      const r = box(svg, e.from, e.until, 0, high, { class: "calm" });
      make(r, "title", {}, words(e, "calm"));
    }
    if (shaded) for (const e of faults.filter(shown)) box(svg, e.from, e.until, 0, high, { class: "shade", "data-kind": e.kind });
    const step = tick((until - from) / Math.max((width - left - right) / 90, 1));
    for (let t = Math.ceil(from / step) * step; t <= until; t += step) {
      make(svg, "line", { class: "axis", x1: x(t), x2: x(t), y1: 0, y2: high + 4 });
      make(svg, "text", { x: x(t), y: high + 15, "text-anchor": "middle" }, +t.toFixed(3) + " s");
    }
    make(svg, "line", { class: "axis", x1: left, x2: width - right, y1: high, y2: high });
    if (data.first !== null && shown({ from: data.first, until: data.first })) {
      make(svg, "line", { class: "moment", x1: x(data.first), x2: x(data.first), y1: 0, y2: high });
    }
    return svg;
  }

  // tick is the least of 1, 2, 5, 10, … that is not below least.
  function tick(least) {
    const ten = 10 ** Math.floor(Math.log10(least));
    return ten * [1, 2, 5, 10].find((m) => m * ten >= least * 0.999);
  }

  function drawNodes() {
    const lanesOf = (e) => e.lane ? [e.lane] : e.nodes.length ? e.nodes.map((n) => "node " + n) : ["all nodes"];
    const nodes = Array.from({ length: data.nodes }, (_, i) => "node " + (i + 1));
    const lanes = [...new Set([...nodes, ...data.events.filter((e) => e.kind !== "calm").flatMap(lanesOf)])];
    const rows = 1 + Math.max(0, ...faults.map((e) => e.row));
    const high = Math.max(nodeHigh, rows * 15 + 8), top = 14;
    const svg = begin("p-nodes", top + high * lanes.length, "nodes: faults, leaders, starts and exits", false);
    for (const e of calms.filter((e) => shown(e) && x(e.until) - x(e.from) > 36)) make(svg, "text", { class: "calm-text", x: Math.max(x(e.from), left) + 3, y: 10 }, "calm");
    const y = (lane) => top + lanes.indexOf(lane) * high;
    for (const n of lanes) {
      make(svg, "text", { class: "name", x: 4, y: y(n) + high / 2 + 4 }, n);
      make(svg, "line", { class: "axis", x1: 0, x2: width - right, y1: y(n), y2: y(n) });
    }
    terms.forEach((e, i) => {
      const end = i + 1 < terms.length ? terms[i + 1].from : data.end;
      if (end >= from && e.from <= until) for (const n of lanesOf(e)) box(svg, e.from, end, y(n) + high - 5, 4, { class: "leads" });
    });
    data.events.forEach((e, i) => {
      if (e.kind === "calm" || !shown(e)) return;
      for (const n of lanesOf(e)) {
        const g = make(svg, "g");
        e.fault || e.lane ? drawFault(g, e, y(n) + 2 + e.row * (high - 8) / rows, (high - 8) / rows - 1) : drawSign(g, e, y(n), high);
        const effect = e.effect ? `. Effect: ${e.effect}` : e.fault ? ". No effect was seen" : "";
        reachable(g, `e${i}-${n}`, words(e, `${e.kind}, ${n}. ${e.what}${effect}`));
      }
    });
  }

  function drawFault(g, e, y, high) {
    g.setAttribute("class", e.fault && !e.effect ? "fault harmless" : "fault");
    g.setAttribute("data-kind", e.kind);
    const r = box(g, e.from, e.until, y, high, { rx: 2 }, 3);
    if (r.getAttribute("width") > 7 * e.kind.length + 6) {
      make(g, "text", { x: +r.getAttribute("x") + 4, y: y + high / 2 + 4 }, e.kind);
    }
  }

  // drawSign draws what has no length: who begins to lead, starts and exits.
  function drawSign(g, e, y, high) {
    const at = x(e.from), low = y + high - 3;
    if (at < left) return;
    switch (e.kind) {
      case "leader":
        make(g, "path", { class: "leads", d: `M${at} ${low - 6}l5 6l-5 6l-5 -6z` });
        break;
      case "exit":
      case "misjudged":
        make(g, "path", { class: "exit", d: `M${at - 4} ${y + 6}l8 10m0 -10l-8 10` });
        break;
      default:
        make(g, "path", { class: "start", d: `M${at} ${low - 9}l5 9h-10z` });
    }
  }

  // matches reports whether a word is part of a key, the end of one of its tokens, or one of its clients.
  const matches = (lane, word) => lane.key.includes(word) ||
    (lane.holds || []).some(([, , client, , token]) => word === "c" + client || token.endsWith(word));

  function drawKeys() {
    const wanted = byId("key-filter").value.split(" ").filter(Boolean), overlapsOnly = byId("overlaps-only").checked;
    const found = data.keys.filter((l) => shown(l) && (l.overlaps || !overlapsOnly) && (!wanted.length || wanted.some((w) => matches(l, w))));
    const lanes = found.slice(0, keysShown);
    byId("keys-shown").textContent = `${lanes.length} of ${found.length} keys in this time range`;
    byId("more-keys").hidden = lanes.length === found.length;
    byId("p-keys").replaceChildren();
    const svg = begin("p-keys", Math.max(lanes.length, 1) * keyHigh + 4, "keys: who held them", false);
    lanes.forEach((lane, i) => drawKey(svg, lane, 2 + i * keyHigh));
  }

  function drawKey(svg, lane, y) {
    const holds = (lane.holds || []).map(([from, until, client, node, token]) => ({ from, until, client, node, token }));
    const holder = (h) => `client ${h.client} (token ${h.token}${h.node ? ", from node " + h.node : ""})`;
    const name = make(svg, "text", { class: "name", x: 4, y: y + 11 }, lane.key.length > 15 ? "…" + lane.key.slice(-14) : lane.key);
    reachable(name, `k${y}`, words(lane, `${lane.key}, ${lane.grants} grants`), () => show(lane.from, lane.until));
    if (holds.length < lane.grants) box(svg, lane.from, lane.until, y + 3, keyHigh - 8, { class: "omitted" });
    visible(holds).forEach((h, i) => {
      const g = make(svg, "g", { class: i % 2 ? "hold next" : "hold" }), r = box(g, h.from, h.until, y, keyHigh - 2, {});
      if (r.getAttribute("width") > 38) make(g, "text", { x: +r.getAttribute("x") + 3, y: y + 11 }, "c" + h.client);
      reachable(g, `h${y}-${i}`, words(h, `${lane.key} held by ${holder(h)}`));
    });
    visible((lane.overlaps || []).map(([from, until]) => ({ from, until }))).forEach((o, i) => {
      const both = holds.filter((h) => h.from <= o.from && h.until >= o.until).slice(-5).map(holder).join(" and ");
      reachable(box(svg, o.from, o.until, y, keyHigh - 2, { class: "overlap" }, 3), `o${y}-${i}`, words(o, `${lane.key} held at once by ${both}`));
    });
  }

  // visible drops the spans that are out of range, or would add no pixel to those before.
  function visible(spans) {
    let covered = -Infinity;
    return spans.filter((s) => {
      if (!shown(s) || x(s.until) < covered + 1) return false;
      covered = x(s.until);
      return true;
    });
  }

  function drawLogs() {
    const wanted = byId("log-filter").value.toLowerCase();
    // Lines from before the start and after the end belong to the edges.
    const inRange = (l) => (l.at >= from || from === 0) && (l.at <= until || until >= data.end);
    const found = data.logs.filter((l) => inRange(l) && `node ${l.node} ${l.text}`.toLowerCase().includes(wanted));
    byId("logs-shown").textContent = found.length > logsAtOnce ? `the first ${logsAtOnce} of ${found.length} lines; zoom in for the others` : `${found.length} lines`;
    byId("logs").replaceChildren();
    for (const l of found.slice(0, logsAtOnce)) {
      const row = byId("logs").insertRow();
      for (const text of [l.at.toFixed(3) + " s", "node " + l.node, l.text]) row.insertCell().textContent = text;
    }
  }

  function drawClients() {
    const svg = begin("p-clients", Math.max(data.lanes.length * laneHigh + 8, 30), "clients: request outcomes", false);
    const d = { answered: "", timedout: "", unknown: "" };
    let workload = "";
    data.lanes.forEach((lane, i) => {
      const y = 4 + i * laneHigh;
      if (lane.workload !== workload) {
        workload = lane.workload;
        make(svg, "text", { class: "name", x: 4, y: y + 10 }, workload);
        make(svg, "line", { class: "axis", x1: 0, x2: width - right, y1: y - 0.5, y2: y - 0.5 });
      }
      runs(lane.cells, 1, (x0, x1) => { d.answered += `M${x0} ${y}h${x1 - x0}v5h${x0 - x1}z`; });
      runs(lane.cells, 2, (x0, x1) => { d.timedout += `M${x0} ${y + 2.5}h${x1 - x0}v2.5h${x0 - x1}z`; });
      runs(lane.cells, 4, (x0, x1) => { d.unknown += `M${x0} ${y}h${x1 - x0}v5h${x0 - x1}z`; });
    });
    for (const [name, path] of Object.entries(d)) make(svg, "path", { class: name, d: path });
    data.marks.filter(shown).forEach((m) => drawMark(svg, m));
  }

  // runs calls f for each stretch of pixels in which a cell has this bit.
  function runs(cells, bit, f) {
    let open = -1;
    for (let px = left; px <= width - right; px++) {
      const a = Math.floor(time(px) / data.cell), b = Math.max(a + 1, Math.floor(time(px + 1) / data.cell));
      let has = false;
      for (let c = a; c < b && c < cells.length && !has; c++) has = (cells.charCodeAt(c) - 48 & bit) !== 0;
      if (px === width - right) has = false;
      if (has && open < 0) open = px;
      if (!has && open >= 0) { f(open, px); open = -1; }
    }
  }

  function drawMark(svg, m) {
    const y = 4 + m.lane * laneHigh;
    const g = make(svg, "g", { class: "mark" + (m.op === chosen ? " chosen" : "") });
    box(g, m.from, m.until, y, 5, {}, 3);
    const end = Math.min(Math.max(x(m.until), left), width - right);
    make(g, "circle", { class: "ring", cx: end, cy: y + 2.5, r: 5.5 });
    reachable(g, "m" + m.op, `request ${m.op}: ${m.text}`, () => choose(m, g));
    g.setAttribute("role", "button");
    g.addEventListener("keydown", (event) => { if (event.key === "Enter" || event.key === " ") { event.preventDefault(); choose(m, g); } });
  }

  function choose(m, g) {
    for (const other of document.querySelectorAll(".mark.chosen")) other.classList.remove("chosen");
    chosen = m.op;
    g.classList.add("chosen");
    say(`request ${m.op}: ${m.text}`);
  }

  // chart draws curves or areas: [values, class, whether it is an area].
  function chart(panel, label, lines, low, top, log, unit, tell) {
    const svg = begin(panel, chartHigh, label, true);
    const scale = log ? Math.log10 : (v) => v;
    const y = (v) => chartHigh - (scale(Math.max(v, low || 0)) - scale(low)) / (scale(top) - scale(low)) * (chartHigh - 8);
    for (let v = low; v <= top * 1.001; v = log ? v * 10 : v + tick(top / 4)) {
      make(svg, "line", { class: "axis", x1: left - 4, x2: width - right, y1: y(v), y2: y(v) });
      make(svg, "text", { x: left - 7, y: Math.max(y(v) + 4, 10), "text-anchor": "end" }, unit(v));
    }
    const step = data.curves.step, first = Math.max(Math.floor(from / step) - 1, 0), last = Math.ceil(until / step) + 1;
    const clip = make(make(svg, "clipPath", { id: panel + "-clip" }), "rect", { x: left, y: 0, width: width - left - right, height: chartHigh });
    for (const [values, name, area] of lines) {
      let d = "", open = false;
      for (let i = first; i < Math.min(last, values.length); i++) {
        if (values[i] < 0) { open = false; continue; }
        const px = x(area ? i * step : (i + 0.5) * step).toFixed(1), py = y(values[i]).toFixed(1);
        if (area && values[i] > 0) d += `M${px} ${chartHigh}V${py}H${x((i + 1) * step).toFixed(1)}V${chartHigh}z`;
        // A point without neighbours is a short stroke, or it would not be seen.
        if (!area) d += open ? `L${px} ${py}` : `M${px} ${py}h0.8`;
        open = true;
      }
      make(svg, "path", { class: (area ? "area " : "curve ") + name, d, "clip-path": `url(#${clip.parentNode.id})` });
    }
    svg.addEventListener("pointermove", (event) => {
      const t = time(pixel(event, svg)), i = Math.floor(t / step);
      if (t >= from && t <= until && i < lines[0][0].length) say(`${(i * step).toFixed(1)} s to ${((i + 1) * step).toFixed(1)} s: ${tell(i)}`);
    });
  }

  const perSecond = (list) => list.map((n) => n / data.curves.step);
  const micro = (us) => us < 0 ? "none" : us >= 1e6 ? +(us / 1e6).toPrecision(3) + " s" : us >= 1000 ? +(us / 1000).toPrecision(3) + " ms" : us + " µs";

  function drawCharts() {
    const c = data.curves, known = c.max.filter((v) => v > 0);
    const decade = (v, f) => 10 ** f(Math.log10(v));
    const low = decade(Math.max(Math.min(...c.p50.filter((v) => v > 0), 1000), 10), Math.floor);
    const top = decade(Math.max(...known, low * 10), Math.ceil);
    chart("p-latency", "latency over time", [[c.max, "max"], [c.p99, "p99"], [c.p50, "p50"]], low, top, true, micro,
      (i) => `p50 ${micro(c.p50[i])}, p99 ${micro(c.p99[i])}, max ${micro(c.max[i])}`);
    for (const name of ["grants", "unknowns"]) {
      const values = perSecond(c[name]);
      chart("p-" + name, name + " per second over time", [[values, name, true]], 0, Math.max(...values, 1), false,
        (v) => String(+v.toPrecision(3)), (i) => `${+values[i].toPrecision(3)} ${name} per second`);
    }
  }

  function draw() {
    const focus = document.activeElement && document.activeElement.getAttribute("data-id");
    for (const panel of document.querySelectorAll(".panel")) panel.replaceChildren();
    width = byId("p-nodes").clientWidth;
    drawNodes();
    drawKeys();
    drawClients();
    drawCharts();
    drawLogs();
    byId("range").textContent = `${from.toFixed(2)} s to ${until.toFixed(2)} s of ${data.end.toFixed(2)} s`;
    const again = focus && document.querySelector(`[data-id="${focus}"]`);
    if (again) again.focus();
  }

  function show(a, b) {
    const long = Math.min(Math.max(b - a, shortest), data.end);
    from = Math.min(Math.max((a + b - long) / 2, 0), data.end - long);
    until = from + long;
    draw();
  }

  const moves = {
    earlier: (l) => show(from - l / 2, until - l / 2),
    later: (l) => show(from + l / 2, until + l / 2),
    closer: (l) => show(from + l / 4, until - l / 4),
    wider: (l) => show(from - l / 2, until + l / 2),
    all: () => show(0, data.end),
  };
  for (const b of document.querySelectorAll("[data-move]")) b.addEventListener("click", () => moves[b.dataset.move](until - from));

  for (const b of document.querySelectorAll("[data-show]")) {
    b.addEventListener("click", () => {
      const m = data.marks.find((m) => m.op === Number(b.dataset.show)), around = Math.max(m.until - m.from, 2);
      show(m.from - around, m.until + around);
      const g = document.querySelector(`[data-id="m${m.op}"]`);
      g.scrollIntoView({ block: "center" });
      g.focus();
      choose(m, g);
    });
  }

  byId("key-filter").addEventListener("input", drawKeys);
  byId("overlaps-only").addEventListener("input", drawKeys);
  byId("log-filter").addEventListener("input", drawLogs);
  byId("more-keys").addEventListener("click", () => { keysShown *= 2; drawKeys(); });
  byId("show-first")?.addEventListener("click", () => {
    show(data.first - 6, data.first + 3);
    byId("time").scrollIntoView();
  });

  // drag enlarges the stretch that the pointer is drawn over.
  function drag(down) {
    const svg = down.currentTarget, start = pixel(down, svg);
    if (down.button !== 0 || down.pointerType === "touch" || start < left) return;
    const r = make(svg, "rect", { class: "drag", y: 0, height: svg.clientHeight - axis, width: 0 });
    const at = (event) => Math.min(Math.max(pixel(event, svg), left), width - right);
    const move = (event) => {
      r.setAttribute("x", Math.min(start, at(event)));
      r.setAttribute("width", Math.abs(at(event) - start));
    };
    const up = (event) => {
      window.removeEventListener("pointermove", move);
      window.removeEventListener("pointerup", up);
      r.remove();
      if (Math.abs(at(event) - start) > 6) show(time(Math.min(start, at(event))), time(Math.max(start, at(event))));
    };
    window.addEventListener("pointermove", move);
    window.addEventListener("pointerup", up);
  }

  new ResizeObserver(() => { if (byId("p-nodes").clientWidth !== width) draw(); }).observe(byId("time"));
  draw();
})();
