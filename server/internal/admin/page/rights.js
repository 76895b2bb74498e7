// What the secret that was entered may do. The server enforces it; the page only explains.
import { ask } from "./api.js";
import { keyText, make, one, setChildren } from "./show.js";

let rights = { name: "", read: [], write: [] };

export const mayWrite = (key) => rights.write.some((prefix) => key.startsWith(prefix));
export const seesAllKeys = () => readable().includes("");
const readable = () => [...new Set([...rights.write, ...rights.read])];

function scope() {
  if (seesAllKeys()) return [];
  if (readable().length === 0) return [" This secret has no right for any key."];
  const prefixes = readable().flatMap((prefix) => [" or ", keyText(prefix)]).slice(1);
  return [" The lists show only keys that begin with ", ...prefixes, "; the activity counts all keys."];
}

export async function loadRights(signal) {
  rights = await ask("rights", { signal });
  one("#rights").hidden = !rights.name;
  setChildren(one("#rights"), [make("span", "", "Signed in as ", make("b", "", rights.name), ".", ...scope())]);
}
