// Forces a release, after confirmation.
import { ask, Failure, setSecret } from "./api.js";
import { bookmark, client, count, duration, keyText, kindOf, one, plural } from "./show.js";

const toastMs = 8000; // how long an outcome is shown
let lock = null, refocus = null, timer = 0;

// askToRelease asks for confirmation. The server refuses if the key has changed hands since it
// was shown.
export function askToRelease(l) {
  lock = l;
  refocus = bookmark(document.activeElement);
  one("#ask-key").replaceChildren(keyText(l.key));
  one("#ask-held").textContent = duration(l.held_s);
  one("#ask-waiting").textContent = l.waiters ? count(l.waiters) : "none";
  one("#ask-holder").replaceChildren(...client(l, kindOf(l)));
  one("#ask-job").hidden = !l.has_holder_id;
  one("#ask-set").hidden = l.keys < 2;
  one("#ask-token").textContent = l.token;
  one("#ask-error").textContent = "";
  one("#ask-sure").checked = false;
  one("#ask-login").hidden = true;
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

const needsSecret = () => !one("#ask-login").hidden;

function updateButton() {
  one("#ask-yes").disabled = !one("#ask-sure").checked || needsSecret() && !one("#ask-secret").value.trim();
}

async function release(done) {
  const mine = lock, isNewSecret = needsSecret();
  if (isNewSecret) setSecret(one("#ask-secret").value);
  one("#ask-yes").disabled = true;
  one("#ask-login").hidden = true;
  one("#ask-secret").value = "";
  one("#ask-error").textContent = "";
  try {
    await ask("locks/release", { method: "POST", query: { key: mine.key, token: mine.token } });
    if (isAsked(mine)) one("#ask").close();
    showToast(keyText(mine.key), " was released.");
    done();
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    if (!isAsked(mine)) return showToast(keyText(mine.key), error.status === 401 ? " was not released: " : ": ", explain(error));
    if (error.status === 401) return askForSecret(error, isNewSecret);
    one("#ask-error").textContent = explain(error);
    updateButton();
    one("#ask-no").focus(); // the other button lost the focus when it was disabled
  }
}

const explain = (failure) => (failure.status === 0
  ? "No response from the server: the key may or may not have been released. Check the list." : failure.message);

// askForSecret asks inside the dialog. A server that has only a client secret lists its locks
// without one, so nothing but the release can tell whether a secret is right.
function askForSecret({ takesSecrets }, wasWrong) {
  setSecret(""); // the server would log each further use
  const wanted = takesSecrets ? "client secret" : "admin secret";
  one("#ask-error").textContent = wasWrong ? `Wrong ${wanted}.` : `A release needs the ${wanted}.`;
  one("#ask-secret").ariaLabel = one("#ask-secret").placeholder = wanted;
  one("#ask-login").hidden = false;
  updateButton();
  one("#ask-secret").focus();
}

// abandon closes the dialog, and says so if that drops a confirmed release.
export function abandon() {
  if (one("#ask").open && needsSecret()) showToast(keyText(lock.key), " was not released: sign in, and try again.");
  one("#ask").close();
}

// start connects the dialog's controls. done is called after a release.
export function start(done) {
  one("#ask").addEventListener("input", updateButton);
  one("#ask-yes").addEventListener("click", () => release(done));
  one("#ask-secret").addEventListener("keydown", (event) => {
    if (event.key !== "Enter") return;
    event.preventDefault(); // the form's own button is Cancel
    one("#ask-yes").click();
  });
  one("#ask").addEventListener("close", () => {
    one("#ask-secret").value = "";
    refocus({ preventScroll: true }); // the browser's own choice fails if the row has gone
  });
}
