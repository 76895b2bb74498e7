// Sends requests to the server.

// The admin or client secret is in this variable and nowhere else.
let secret = "";

// setSecret sets the secret for all later requests. A header carries bytes, not characters.
export function setSecret(text) {
  secret = String.fromCharCode(...new TextEncoder().encode(text.trim()));
}

// Failure is a failed request. Status 0 means that there was no response.
export class Failure extends Error {
  constructor(status, text, challenge) {
    super(text);
    this.status = status;
    this.takesSecrets = challenge === 'Bearer realm="clients"';
  }
}

// ask returns the response to a request, or throws a Failure. If signal aborts it, it
// throws the signal's error. onStale learns why a list may be out of date, or gets null.
export async function ask(path, { method = "GET", query, timeoutMs = 5000, signal, onStale } = {}) {
  if (query) path += "?" + new URLSearchParams(query);
  const headers = { "Ticketd-Stale": "1" }; // in an outage, the last known state helps, and the page marks it
  if (secret) headers["Authorization"] = "Bearer " + secret;
  if (method !== "GET") headers["Ticketd-Admin"] = "1";
  const limits = [AbortSignal.timeout(timeoutMs)];
  if (signal) limits.push(signal);
  let answer, text;
  try {
    answer = await fetch(path, { method, headers, cache: "no-store", credentials: "omit", redirect: "error", signal: AbortSignal.any(limits) });
    text = await answer.text();
  } catch (error) {
    if (signal?.aborted) throw error;
    throw new Failure(0, "the server is not responding");
  }
  if (!answer.ok) throw new Failure(answer.status, text.trim(), answer.headers.get("WWW-Authenticate"));
  onStale?.(answer.headers.get("Ticketd-Stale"));
  return answer.headers.get("Content-Type") === "application/json" ? JSON.parse(text) : text;
}
