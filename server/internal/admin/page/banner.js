// Says what is wrong, since when and what it means, on the page and in the tab's title.
import { clock, duration, one, pageOf, put } from "./show.js";

const startupS = 5; // a problem first seen this early may be older than the node
let failedAt = null, shownSince = null;

// showPulse sets the indicator in the header, and the title.
export function showPulse(kind, text) {
  one("#pulse .dot").className = "dot " + kind;
  put(one("#pulse span"), text);
  const prefix = { good: "", warn: `⚠ ${text} · `, bad: `⛔ ${text} · ` }[kind];
  document.title = prefix + one("#name").textContent;
}

function showProblem(kind, problem, remark = "") {
  const since = new Date(Date.now() - 1000 * problem.for_s);
  if (Math.abs(since - shownSince) > 2000) shownSince = since; // latency must not make it flicker
  one("#notice").hidden = false;
  one("#notice").className = "notice " + kind;
  put(one("#what"), problem.what + ":");
  put(one("#meaning"), problem.meaning);
  put(one("#since"), `Since ${clock(shownSince)} (${duration(problem.for_s)} ago)${remark}.`);
  showPulse(kind, problem.title);
}

// showHealth shows the server's own diagnosis. doubt is what keeps the page from being live, or "".
export function showHealth(status, doubt) {
  failedAt = null;
  const { problem } = status;
  if (problem) {
    const early = status.uptime_s - problem.for_s < startupS;
    showProblem(status.ready ? "warn" : "bad", problem, early ? ", when this node started, or earlier" : "");
  } else {
    one("#notice").hidden = true;
    showPulse(doubt ? "warn" : "good", doubt || "live");
  }
  showLeader(status);
}

// showLeader points from a follower to the same view on the leader.
function showLeader(status) {
  one("#follower").hidden = !status.ready || status.role !== "follower" && status.role !== "learner";
  put(one("#follows-as"), status.role === "learner" ? "spare" : "follower"); // a learner is ready once it is a spare
  put(one("#leader"), status.leader);
  one("#to-leader").hidden = !status.leader_http;
  one("#to-leader a").href = pageOf(status.leader_http, status) + location.hash;
}

// showNoStatus explains a failed request for the status.
export function showNoStatus(failure) {
  failedAt ??= Date.now();
  one("#follower").hidden = true;
  const others = one("#nodes").children.length > 1 ? " Other nodes may still serve: check their pages." : "";
  const [title, what, cause] = failure.status === 0
    ? ["No response", "No response from the server", "it is down, or this browser cannot reach it"]
    : failure.status === 503 ? ["Not ready", "This node is not ready", failure.message]
    : ["Refused", "The server refuses this page", failure.message];
  showProblem("bad", { title, what, meaning: `${cause}. Retrying; any data below is stale.${others}`, for_s: (Date.now() - failedAt) / 1000 });
}
