// How notable locks ended.
import { ask } from "./api.js";
import { keyLink } from "./key.js";
import { cell, client, clock, count, duration, one, put, row, setChildren } from "./show.js";

const alarming = new Set(["expired", "forced"]);

export async function loadHistory(filter, signal) {
  const limit = filter.key ? 100 : 10;
  const ended = await ask("locks/history", { query: { ...filter, limit }, signal });
  one("#history").hidden = ended.length === 0;
  one("#no-history").hidden = ended.length > 0;
  put(one("#history-count"), ended.length === limit ? "the latest " + count(limit) : "");
  setChildren(one("#history tbody"), ended.map((e) => row(
    cell("key overview", "", keyLink(e.key)),
    cell("who", "", ...client(e)),
    cell("num", "ended", e.ended_at ? clock(new Date(e.ended_at)) : "–"),
    cell(alarming.has(e.reason) ? "num bad" : "num", "how", e.reason),
    cell("num", "held for", duration(e.held_s)),
    cell("num", "waiting then", e.waiters ? `${count(e.waiters)}, for ${duration(e.waited_s)}` : "–"),
    cell("num mono soft id", "token", e.token))));
}
