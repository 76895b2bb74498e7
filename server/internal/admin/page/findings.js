// Lists what the server finds wrong, and what to do about it.
import { make, one } from "./show.js";

let shown = "";

// showFindings leaves out what the banner explains at the same length.
export function showFindings(status) {
  const findings = status.findings.filter((f) => !["not_ready", "waiting_period", "change"].includes(f.check));
  const text = JSON.stringify(findings);
  if (text === shown) return; // so that a selection lasts
  shown = text;
  const kinds = { critical: "bad", warning: "warn", note: "calm" };
  one("#findings").replaceChildren(...findings.map((f) => make("li", "notice " + kinds[f.severity], make("b", "", f.what), " ", f.advice)));
}
