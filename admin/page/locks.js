// Who holds what, for how long, and who waits.
import { ask } from "./api.js";
import { count, duration, key, make, one, plural, put } from "./show.js";

const few = 100, many = 1000; // rows
const pauseMs = 2000; // between two lists
const share = 10; // a list that takes long comes so many times its own time later
const patienceMs = 15000; // the server's own limit is below
const waitersMost = 100;

// rowOf names the row of a key for as long as one grant lasts; the keys of a set have
// one token.
const rowOf = (lock) => lock.token + " " + lock.key;
const rows = new Map(); // by rowOf
let limit = few, timer = 0, running = null, opened = null; // opened: the row whose queue is shown
let total = 0, releasable = false;
let onRelease = () => {}, onFailure = () => {};

// cell makes a cell that tells on a narrow page what it is.
function cell(row, kind, label) {
  const e = make("td", kind);
  e.setAttribute("role", "cell");
  if (label) e.dataset.label = label;
  row.append(e);
  return e;
}

function newRow(lock) {
  const tr = make("tr");
  tr.setAttribute("role", "row");
  const r = { tr, lock, queue: null };
  const name = make("bdi", "", ...key(lock.key)); // its own direction is its own affair
  cell(tr, "key").append(name);
  r.held = cell(tr, "num held", "held for");
  r.left = cell(tr, "num", "lease left");
  r.waiting = make("button", "quiet");
  r.waiting.type = "button";
  r.waiting.addEventListener("click", () => toggle(rowOf(lock)));
  r.nobody = make("span", "soft", "–");
  cell(tr, "num", "waiting").append(r.waiting, r.nobody);
  cell(tr, "num mono soft id", "owner").textContent = lock.owner;
  cell(tr, "num mono soft id", "token").textContent = lock.token;
  r.release = make("button", "release", "Release…");
  r.release.type = "button";
  r.release.setAttribute("aria-label", "release " + lock.key);
  r.release.addEventListener("click", () => onRelease(r.lock));
  cell(tr, "act").append(r.release);
  rows.set(rowOf(lock), r);
  return r;
}

function update(r, lock) {
  r.lock = lock;
  put(r.held, duration(lock.held_s));
  put(r.left, lock.remaining_s > 0 ? duration(lock.remaining_s) : "expired");
  r.left.classList.toggle("warn", lock.remaining_s <= 0);
  r.waiting.hidden = lock.waiters === 0;
  r.nobody.hidden = lock.waiters > 0;
  put(r.waiting, count(lock.waiters));
  r.waiting.setAttribute("aria-expanded", opened === rowOf(lock));
  r.waiting.setAttribute("aria-label", plural(lock.waiters, "waiter") + " of " + lock.key);
  r.release.hidden = !releasable;
}

// toggle shows or hides the queue of a key.
function toggle(row) {
  opened = opened === row ? null : row;
  refresh();
}

function showQueue(r, waiters) {
  if (!r.queue) {
    r.list = make("ol");
    r.note = make("p", "soft");
    const td = make("td");
    td.setAttribute("role", "cell");
    td.colSpan = 7;
    td.append(r.list, r.note);
    r.queue = make("tr", "queue");
    r.queue.setAttribute("role", "row");
    r.queue.append(td);
  }
  r.list.replaceChildren(...waiters.map((w) => make("li", "", make("span", "mono", w.owner), " ",
    make("span", "soft", w.remaining_s === null ? "no timeout" : "times out in " + duration(w.remaining_s)))));
  const more = r.lock.waiters - waiters.length;
  r.note.textContent = !waiters.length ? "No waiters left." : more > 0 ? "and " + count(more) + " more" : "";
}

// place brings the rows into the table's body, and moves none that is where it
// belongs: it may have the focus.
function place(wanted) {
  const body = one("#locks tbody");
  for (const [row, r] of rows) {
    if (wanted.includes(r)) continue;
    rows.delete(row);
  }
  const elements = wanted.flatMap((r) => (opened === rowOf(r.lock) && r.queue ? [r.tr, r.queue] : [r.tr]));
  const stay = new Set(elements);
  for (const e of [...body.children]) if (!stay.has(e)) e.remove();
  elements.forEach((e, i) => { if (body.children[i] !== e) body.insertBefore(e, body.children[i] ?? null); });
}

function showList(locks, contains) {
  const filtered = contains !== "" || one("#waited").checked;
  place(locks.map((l) => {
    const r = rows.get(rowOf(l)) ?? newRow(l);
    update(r, l);
    return r;
  }));
  one("#locks").hidden = locks.length === 0;
  one("#more").hidden = locks.length < limit || limit === many;
  put(one("#count"), caption(locks.length, filtered));
  showEmpty(locks.length === 0, filtered, contains);
}

// caption says how many keys are shown, and of how many.
function caption(n, filtered) {
  if (n === 0) return "";
  const what = filtered ? (n === 1 ? " matches" : " match") : n === limit && total > n ? " of " + count(total) : "";
  return (n === limit ? "the first " : "") + count(n) + what + (n > 1 ? ", oldest first" : "");
}

function showEmpty(empty, filtered, contains) {
  const e = one("#empty");
  e.hidden = !empty;
  if (!empty) return;
  const text = !filtered ? ["No key is held."]
    : contains === "" ? ["No key has waiters."] : ["No held key contains “", make("bdi", "key", ...key(contains)), "”", one("#waited").checked ? " and has waiters." : "."];
  e.replaceChildren(make("p", "", ...text), ...(filtered ? [] : [make("p", "soft", "To see one here: ", make("code", "", "ticket run demo -- sleep 30"))]));
}

function path() {
  const q = new URLSearchParams({ limit });
  const contains = one("#filter").value;
  if (contains) q.set("contains", contains);
  if (one("#waited").checked) q.set("waited", "1");
  return ["locks?" + q, contains];
}

// refresh asks for the list now, in the place of what is being asked for, and then
// again and again.
export async function refresh() {
  clearTimeout(timer);
  running?.abort();
  const mine = (running = new AbortController());
  const began = performance.now();
  try {
    const [query, contains] = path();
    const locks = await ask(query, { within: patienceMs, signal: mine.signal });
    const shown = locks.find((l) => rowOf(l) === opened);
    const waiters = shown && (await ask("locks/waiters?" + new URLSearchParams({ key: shown.key, limit: waitersMost }), { signal: mine.signal }));
    if (mine !== running) return;
    if (waiters) {
      const r = rows.get(rowOf(shown)) ?? newRow(shown);
      r.lock = shown;
      showQueue(r, waiters);
    }
    showList(locks, contains);
    onFailure(null);
  } catch (error) {
    if (mine !== running) return;
    onFailure(error);
  }
  running = null;
  timer = setTimeout(refresh, Math.max(pauseMs, share * (performance.now() - began)));
}

// stop asks for nothing more, until refresh.
export function stop() {
  clearTimeout(timer);
  running?.abort();
  running = null;
}

// showTotals takes in what the status says: how many keys are held, and whether
// they can be released here.
export function showTotals(keys, canRelease) {
  total = keys;
  if (releasable === canRelease) return;
  releasable = canRelease;
  one("#locks").classList.toggle("fixed", !canRelease);
  for (const r of rows.values()) r.release.hidden = !releasable;
}

// start sets the list going. release is called with the lock that is to be
// released, failure with what went wrong with a list, or null.
export function start(release, failure) {
  [onRelease, onFailure] = [release, failure];
  const soon = () => { clearTimeout(timer); timer = setTimeout(refresh, 150); };
  one("#filter").addEventListener("input", soon);
  one("#waited").addEventListener("change", refresh);
  one("#more").addEventListener("click", () => { limit = many; refresh(); });
  document.addEventListener("keydown", (event) => {
    if (event.key !== "/" || event.ctrlKey || event.metaKey || event.altKey || one("dialog[open]") || event.target.matches("input")) return;
    event.preventDefault();
    one("#filter").focus();
  });
}
