// Loads the lists of the overview or of one key, and keeps the last ones of each view for an outage.
import * as history from "./history.js";
import { loadQueue, restorePlace, selectedKey } from "./key.js";
import * as locks from "./locks.js";
import { Poller } from "./poll.js";
import { loadRights } from "./rights.js";
import { duration, keepingFocus, one, put } from "./show.js";
import * as waiting from "./waiting.js";

export const poller = new Poller(2000, load, loaded, { paced: true });
const kept = new Map(); // by selected key: the functions that draw its lists, and when those were loaded

async function load(signal) {
  const key = selectedKey();
  // A link that a person or a program has made may have a lock's name. A key is its own name.
  const filter = key ? { name: key } : { search: one("#filter").value.trim() };
  const rights = loadRights(signal);
  const draws = await Promise.all([locks.load, history.load, key ? loadQueue : waiting.load].map(async (loadList) => {
    const [draw] = await Promise.all([loadList(filter, signal), rights]);
    signal.throwIfAborted();
    keepingFocus(draw);
    return draw;
  }));
  kept.set(key, { draws, at: performance.now() });
}

function loaded(failure) {
  if (!failure) reveal();
  else if (failure.status === 403) forget();
  else showKept();
  one("#trouble").hidden = !failure || failure.status === 401;
  put(one("#trouble"), failure ? "Could not list locks: " + failure.message : "");
}

function reveal() {
  markAge();
  document.body.classList.remove("loading");
  restorePlace();
}

function hide() {
  document.body.classList.add("loading");
  poller.setShownAt(null);
}

// showKept draws the view's last lists, unless it has some on the screen.
function showKept() {
  const last = kept.get(selectedKey());
  if (!last || !document.body.classList.contains("loading")) return;
  for (const draw of last.draws) draw();
  poller.setShownAt(last.at);
  reveal();
}

// forget drops all lists, because they are another cluster's, or the reader may no longer see them.
export function forget() {
  kept.clear();
  hide();
}

// switchView hides the previous view's rows. In a known outage, it does not wait for a request to fail.
export function switchView(isOutage) {
  history.clearTime();
  hide();
  one("#trouble").hidden = true;
  if (isOutage) showKept();
}

// markAge says how old the lists are, and dims them if newer ones are overdue.
export function markAge() {
  const age = poller.unusualAge();
  put(one("#age"), age ? `as of ${duration(age)} ago` : "");
  for (const list of document.querySelectorAll(".list")) list.classList.toggle("old", poller.isOverdue());
}
