// Lists what the server finds wrong, and what to do about it.
import { make, one } from "./show.js";

let shown = "";

// showFindings leaves out what the banner explains at the same length.
export function showFindings(status) {
  const findings = status.findings.filter((f) => f.check !== "not_ready" && f.check !== "waiting_period");
  const text = JSON.stringify(findings);
  if (text === shown) return; // so that a selection lasts
  shown = text;
  const kinds = { critical: "bad", warning: "warn", note: "calm" };
  one("#findings").replaceChildren(...findings.map((f) => make("li", "notice " + kinds[f.severity], make("b", "", f.what), " ", f.advice)));
}
