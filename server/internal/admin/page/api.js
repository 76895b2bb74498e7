// Sends requests to the server.

// The admin or client secret is in this variable and nowhere else.
let token = "";

// setToken sets the token for all later requests. A header carries bytes, not characters.
export function setToken(text) {
  token = String.fromCharCode(...new TextEncoder().encode(text));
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
// throws the signal's error.
export async function ask(path, { method = "GET", query, timeoutMs = 5000, signal } = {}) {
  if (query) path += "?" + new URLSearchParams(query);
  const headers = {};
  if (token) headers["Authorization"] = "Bearer " + token;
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
  return answer.headers.get("Content-Type") === "application/json" ? JSON.parse(text) : text;
}
