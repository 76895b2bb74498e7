// The test server repeats an HTTP request whose connection breaks, as on an overloaded machine or in a debugger.
const assert = require("node:assert/strict");
const { subscribe, unsubscribe } = require("node:diagnostics_channel");
const { test } = require("node:test");
const { aborted, block, start } = require("./helpers.js");

/** Longer than the five seconds for which the server waits for an HTTP request. */
const STALL = 6000;

/** Runs action, and blocks the process between opening its first connection and writing to it. */
async function withStall(action) {
  let stalls = 0;
  const stall = ({ socket }) => {
    unsubscribe("net.client.socket", stall);
    socket.prependOnceListener("connect", () => {
      stalls++;
      block(STALL);
    });
  };
  subscribe("net.client.socket", stall);
  const result = await action();
  assert.equal(stalls, 1);
  return result;
}

test("the test server starts and releases a key although the process stalls before a request", async (t) => {
  const { server, client } = await withStall(() => start(t));
  const held = await client.tryAcquire("k", { leaseMs: 600_000 });
  await withStall(() => server.forceRelease("k"));
  await aborted(held.signal);
});

test("an error after the headers of a response does not end the process", async (t) => {
  let resets = 0;
  const reset = ({ request }) => {
    unsubscribe("http.client.response.finish", reset);
    resets++;
    // Node reports this on the request, and only after the response has been handed over.
    setImmediate(() => request.emit("error", Object.assign(new Error("read ECONNRESET"), { code: "ECONNRESET" })));
  };
  subscribe("http.client.response.finish", reset);
  const { client } = await start(t);
  assert.ok(await client.tryAcquire("k"));
  assert.equal(resets, 1);
});
