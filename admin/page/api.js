// Asks the server.

// The admin token is in this variable and nowhere else.
let token = "";

// setToken takes the token that comes with each request from now on; a header
// carries bytes, so it is made such.
export function setToken(text) {
  token = String.fromCharCode(...new TextEncoder().encode(text));
}

// Failure is an answer that is none. status 0: the server did not answer at all.
export class Failure extends Error {
  constructor(status, text) {
    super(text);
    this.status = status;
  }
}

// ask returns what a path says, within so many milliseconds, or throws a Failure.
// A signal ends it without one.
export async function ask(path, { method = "GET", within = 5000, signal } = {}) {
  const headers = {};
  if (token) headers["Authorization"] = "Bearer " + token;
  if (method !== "GET") headers["Ticketd-Admin"] = "1";
  const limits = [AbortSignal.timeout(within)];
  if (signal) limits.push(signal);
  let answer, text;
  try {
    answer = await fetch(path, { method, headers, cache: "no-store", credentials: "omit", redirect: "error", signal: AbortSignal.any(limits) });
    text = await answer.text();
  } catch (error) {
    if (signal?.aborted) throw error;
    throw new Failure(0, "the server is not responding");
  }
  if (!answer.ok) throw new Failure(answer.status, text.trim());
  return answer.headers.get("Content-Type") === "application/json" ? JSON.parse(text) : text;
}
