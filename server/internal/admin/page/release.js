// Forces a release, after confirmation.
import { ask, Failure } from "./api.js";
import { client, count, duration, keyText, kindOf, one, plural } from "./show.js";

const toastMs = 8000; // how long an outcome is shown
let lock = null, timer = 0;

// askToRelease asks for confirmation. The server refuses if the key has changed hands since it
// was shown.
export function askToRelease(l) {
  lock = l;
  one("#ask-key").replaceChildren(keyText(l.key));
  one("#ask-held").textContent = duration(l.held_s);
  one("#ask-waiting").textContent = l.waiters ? count(l.waiters) : "none";
  one("#ask-holder").replaceChildren(...client(l, kindOf(l)));
  one("#ask-job").hidden = !l.has_holder_id;
  one("#ask-set").hidden = l.keys < 2;
  one("#ask-token").textContent = l.token;
  one("#ask-error").textContent = "";
  one("#ask-sure").checked = false;
  one("#ask").showModal();
  one("#ask-yes").disabled = true; // the second half of a double click may land on it
  if (l.keys > 1) nameOtherKeys(l);
}

async function nameOtherKeys(l) {
  const list = one("#ask-others");
  list.replaceChildren(plural(l.keys - 1, "other key"));
  const set = await ask("locks", { query: { token: l.token } }).catch(() => []); // the number is still true
  const others = set.filter((other) => other.key !== l.key), hidden = l.keys - 1 - others.length;
  if (!isAsked(l) || others.length === 0) return;
  list.replaceChildren(...others.flatMap((other) => [", ", keyText(other.key)]).slice(1), hidden ? `, and ${count(hidden)} more` : "");
}

// isAsked reports whether the dialog is still open for l.
const isAsked = (l) => one("#ask").open && lock === l;

function showToast(...parts) {
  clearTimeout(timer);
  one("#toast").replaceChildren(...parts);
  timer = setTimeout(() => one("#toast").replaceChildren(), toastMs);
}

async function release(done, refused) {
  const mine = lock;
  one("#ask-yes").disabled = true;
  try {
    await ask("locks/release", { method: "POST", query: { key: mine.key, token: mine.token } });
    if (isAsked(mine)) one("#ask").close();
    showToast(keyText(mine.key), " was released.");
    done();
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    const unknown = error.status === 0 ? "No response from the server: the key may or may not have been released. Check the list." : error.message;
    if (isAsked(mine)) one("#ask-error").textContent = unknown;
    else showToast(unknown);
    one("#ask-yes").disabled = !one("#ask-sure").checked;
    if (error.status === 401) refused(error);
  }
}

// start connects the dialog's controls. done is called after a release, refused after a 401.
export function start(done, refused) {
  one("#ask-sure").addEventListener("change", (event) => { one("#ask-yes").disabled = !event.target.checked; });
  one("#ask-yes").addEventListener("click", () => release(done, refused));
}
