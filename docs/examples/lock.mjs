// Holds the lock "report" while it handles each line of its input. Needs Node 18.
// Usage: seq 3 | node lock.mjs URL...    (one URL for each node; a secret goes in TICKET_SECRET)
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const nodes = process.argv.slice(2);
const lease = Number(process.env.LEASE ?? 10);

// Tries the nodes in turn until one decides.
async function call(path, params) {
  let failure;
  for (let attempt = 0; attempt < 100; attempt++) {
    try {
      const response = await fetch(`${nodes[0]}/${path}`, {
        method: "POST",
        headers: { Authorization: `Bearer ${process.env.TICKET_SECRET ?? ""}` },
        body: new URLSearchParams(params),
        signal: AbortSignal.timeout(((params.wait ?? 0) + 3) * 1000),
      });
      const body = await response.json();
      if (response.status !== 429 && response.status < 500) return { ...body, repeated: attempt > 0 };
      failure = new Error(body.message);
    } catch (error) {
      failure = error;
    }
    nodes.push(nodes.shift());
    await sleep(300);
  }
  throw failure;
}

// Runs work(token, signal, check) and renews meanwhile. The signal aborts if the lock is lost, but
// only when the event loop runs. check() asks the clock, so call it before each step.
async function withLock(key, work) {
  // The wait is longer than the lease, so a repeat outlasts a grant whose response was lost.
  const { token, message } = await call("acquire", { key, lease, wait: 3 * lease });
  if (!token) throw new Error(`not acquired: ${message}`);
  const held = new AbortController();
  const end = (cause) => held.abort(new Error("lock lost", { cause }));
  let deadline, expiry, next, result, release;
  function check() {
    if (performance.now() >= deadline) end("the lease ran out");
    held.signal.throwIfAborted();
  }
  async function renew() {
    const sent = performance.now();
    const { lease_s, message } = await call("renew", { key, token, lease });
    if (!lease_s || held.signal.aborted) return end(message);
    deadline = sent + lease_s * 1000;
    clearTimeout(expiry);
    expiry = setTimeout(end, deadline - performance.now(), "the lease ran out");
    next = setTimeout(() => renew().catch(end), (lease * 1000) / 3);
  }
  try {
    await renew(); // after a wait, only a renewal says when the lease ends by our clock
    check();
    result = await work(token, held.signal, check);
    check();
  } finally {
    end();
    [expiry, next].forEach(clearTimeout);
    release = await call("release", { key, token }).catch(() => ({})); // then the lease expires
  }
  // A repeated release also gets this 409 if its first try worked.
  if (release.error === "not_held" && !release.repeated) throw new Error("lock lost", { cause: release.message });
  return result;
}

await withLock("report", async (token, signal, check) => {
  for await (const line of createInterface({ input: process.stdin, signal })) {
    check();
    console.log(`${line} under token ${token}`); // your work
  }
});
