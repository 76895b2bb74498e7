// Shows a server, and its cluster: asks for its status every second, and for its
// locks in locks.js.
import { ask, Failure, setToken } from "./api.js";
import { Chart } from "./chart.js";
import * as locks from "./locks.js";
import { showNodes } from "./nodes.js";
import * as release from "./release.js";
import { count, duration, make, one, put } from "./show.js";

const everyMs = 1000;
const jumpS = 10; // totals are not compared over a longer time
const charts = { grants: new Chart(one("#grants"), "grants"), waits: new Chart(one("#waits"), "waits") };
let timer = 0, last = null, goneSince = null, shut = false; // shut: the token is asked for

const clock = (date) => date.toLocaleTimeString([], { hour12: false });

// notice says what is the matter, or nothing.
function notice(kind = "", ...parts) {
  const n = one("#notice");
  n.hidden = !kind;
  n.className = "notice " + kind;
  const text = parts.map((p) => p.textContent ?? p).join("");
  if (n.textContent !== text) n.replaceChildren(...parts);
}

function pulse(kind, text) {
  one("#pulse .dot").className = "dot " + kind;
  put(one("#pulse span"), text);
  document.title = (kind === "good" ? "" : "⚠ ") + one("#name").textContent;
}

function showAbout(s) {
  put(one("#name"), s.cluster || "ticketd");
  const who = s.mode === "single" ? "standalone server" : `node ${s.node} of ${s.members.length}, ${s.role}`;
  put(one("#about"), [who, s.durable ? "on disk" : "in memory only", "up " + duration(s.uptime_s), s.version].join(" · "));
  put(one("#keys"), count(s.keys));
  put(one("#waiting"), count(s.waiters));
  put(one("#conns"), count(s.conns));
}

// showRates reckons from what has been counted since the last status.
function showRates(s) {
  const before = last;
  last = s;
  const passed = before ? s.uptime_s - before.uptime_s : 0;
  if (passed <= 0 || passed > jumpS || before.last_token === "0") return;
  const grants = Number(BigInt(s.last_token) - BigInt(before.last_token));
  charts.grants.add(s.uptime_s, Math.max(grants, 0) / passed);
  charts.waits.add(s.uptime_s, Math.max(s.waits_total - before.waits_total, 0) / passed);
}

// showState says whether this node is of use, and who leads.
function showState(s) {
  const leads = s.mode === "single" || s.role === "leader";
  if (!s.ready) {
    notice("bad", make("b", "", "Not ready. "), s.not_ready);
  } else if (!leads) {
    const parts = [`This node is a follower. The leader is at ${s.leader}`];
    if (s.leader_http) {
      const link = make("a", "", "its page");
      link.href = "http://" + s.leader_http + "/";
      link.rel = "noreferrer";
      parts.push("; to release a key, use ", link, ".");
    } else parts.push(", and has no page.");
    notice("calm", ...parts);
  } else notice();
  locks.showTotals(s.keys, leads && s.ready);
  pulse(s.ready ? "good" : "bad", s.ready ? "live" : "not ready");
}

function show(s) {
  goneSince = null;
  document.body.classList.remove("stale");
  if (one("#main").hidden) {
    one("#main").hidden = false;
    locks.refresh();
  }
  showAbout(s);
  showNodes(s);
  showRates(s);
  showState(s);
}

// showFailure says why there is no status. What was shown last stays, greyed.
function showFailure(error) {
  if (!(error instanceof Failure)) throw error;
  if (error.status === 401) return askForToken();
  document.body.classList.add("stale");
  if (error.status !== 0) {
    goneSince = null;
    notice("bad", make("b", "", error.status === 503 ? "Not ready. " : "Refused. "), error.message);
    return pulse("bad", error.status === 503 ? "not ready" : "refused");
  }
  goneSince ??= new Date();
  notice("bad", make("b", "", "No response from the server"), ` since ${clock(goneSince)}. Retrying; the data below is stale.`);
  pulse("bad", "offline");
}

async function poll() {
  clearTimeout(timer);
  if (document.hidden || shut) return;
  try {
    const s = await ask("status");
    if (!shut) show(s);
  } catch (error) {
    showFailure(error);
  }
  clearTimeout(timer);
  timer = setTimeout(poll, everyMs);
}

// askForToken hides everything until a token is given.
let tried = false;
function askForToken() {
  shut = true;
  locks.stop();
  notice();
  document.body.classList.remove("stale");
  pulse("warn", "locked");
  one("#main").hidden = true;
  one("#door").hidden = false;
  put(one("#door-said"), tried ? "Wrong admin token." : "");
  one("#token").focus();
}

one("#door").addEventListener("submit", (event) => {
  event.preventDefault();
  setToken(one("#token").value);
  one("#token").value = "";
  one("#door").hidden = true;
  [tried, shut] = [true, false];
  pulse("warn", "connecting");
  poll();
});

document.addEventListener("visibilitychange", () => {
  if (document.hidden) return locks.stop();
  poll();
  if (!one("#main").hidden) locks.refresh();
});

// A list that fails where the status does not, is told above the list.
locks.start(release.askToRelease, (error) => {
  if (error instanceof Failure && error.status === 401) return askForToken();
  const trouble = one("#trouble");
  trouble.hidden = !error || goneSince !== null || error.status === 0;
  put(trouble, error ? "Could not list locks: " + error.message : "");
  if (error && !(error instanceof Failure)) throw error;
});
release.start(locks.refresh, askForToken);
poll();
