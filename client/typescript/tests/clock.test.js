// A suspend looks like a forward jump of the wall clock. The conformance suite can cause neither.
const assert = require("node:assert/strict");
const { performance } = require("node:perf_hooks");
const { test } = require("node:test");
const { aborted, block, moveWallClock, runNode, start, until } = require("./helpers.js");

const HOUR = 3_600_000;
const leaseMs = HOUR / 2;

test("a jump beyond the lease makes the lock invalid until a renewal is confirmed", async (t) => {
  const { client } = await start(t);
  await client.withLock("k", { leaseMs }, async (held) => {
    const { signal } = held;
    moveWallClock(HOUR);
    assert.throws(() => held.check(), { name: "LockLostError", reason: "clock-jump" });
    await until(() => held.valid || signal.aborted);
    assert.equal(signal.aborted, false);
  });
});

test("work that returns right after a jump succeeds if the lock is confirmed", async (t) => {
  const { client } = await start(t);
  await client.withLock("k", { leaseMs }, () => moveWallClock(HOUR));
});

test("a short jump counts as elapsed time, and causes a renewal", async (t) => {
  const { client } = await start(t);
  await client.withLock("k", { leaseMs }, async (held) => {
    moveWallClock(leaseMs / 4);
    assert.ok(held.remainingMs < (leaseMs * 3) / 4);
    await until(() => held.remainingMs > (leaseMs * 3) / 4);
  });
});

test("a jump is noticed without a question, and costs the lock if no server confirms it", async (t) => {
  const { server, client } = await start(t);
  const work = async ({ signal }) => {
    await server.stop();
    moveWallClock(HOUR);
    await aborted(signal);
  };
  await assert.rejects(client.withLock("k", { leaseMs }, work), { name: "LockLostError", reason: "no-answer" });
});

test("a jump backwards does not lengthen the lease", async (t) => {
  const { client } = await start(t);
  await client.withLock("k", { leaseMs }, (held) => {
    moveWallClock(-HOUR);
    assert.ok(held.valid && held.remainingMs < leaseMs);
  });
});

test("work that had to wait for a renewal after a jump does not start if other work has used up its lease since", async (t) => {
  const { client } = await start(t);
  await client.withLock("warm", () => {});
  // The three grants arrive together. The first work puts the other two in doubt, and their renewals are answered together.
  const short = { leaseMs: 1000 };
  t.mock.method(require("../dist/deputy.js"), "entrust", () => undefined);
  const validAtStart = [];
  const work = (held) => {
    validAtStart.push(held.valid);
    block(short.leaseMs);
  };
  await Promise.allSettled([
    client.withLock("a", { leaseMs }, () => moveWallClock(short.leaseMs)),
    client.withLock("b", short, work),
    client.withLock("c", short, work),
  ]);
  assert.ok(!validAtStart.includes(false));
});

test("synchronous work that returned in time succeeds, although other work then blocks the event loop", async (t) => {
  const { client } = await start(t);
  await client.withLock("warm", () => {});
  t.mock.method(require("../dist/deputy.js"), "entrust", () => undefined);
  let finishedInTime = false;
  const quick = client.withLock("a", { leaseMs: 1000 }, (held) => {
    finishedInTime = held.remainingMs > 500;
  });
  const [{ status }] = await Promise.allSettled([quick, client.withLock("b", () => block(1000))]);
  assert.ok(status === "fulfilled" || !finishedInTime);
});

test("an application's fake timers do not stop the client", async (t) => {
  t.mock.timers.enable();
  const { server, client } = await start(t);
  const work = async ({ signal }) => {
    await server.forceRelease("k");
    await aborted(signal);
  };
  await assert.rejects(client.withLock("k", work), { reason: "not-held" });
});

test("advancing a fake clock is no jump, whether it was installed before the package was loaded or after", async (t) => {
  const { server } = await start(t);
  const [load, fake] = ['const { Client } = require("ticketlock");', "let fakeTime = 0; Date.now = () => fakeTime;"];
  const use = `Client.fromEnvironment().withLock("k", (held) => { fakeTime = 1e13; console.log(held.valid); });`;
  for (const program of [load + fake + use, fake + load + use]) {
    assert.equal(await runNode(t, server.env, "-e", program).nextLine(), "true");
  }
});

/** Loads a copy of the client's clocks. Before each reading of either, `pause()` says for how long the process stands still. */
function loadClocks(t, pause) {
  const path = require.resolve("../dist/clock.js");
  const original = require.cache[path];
  let time = 0;
  const mock = t.mock.method(performance, "now", () => (time += pause()));
  delete require.cache[path];
  const clock = require(path);
  require.cache[path] = original;
  mock.mock.restore();
  clock.wallClock = () => (time += pause());
  clock.jumps(clock.now()); // to the client, the wall clock has been set back, which counts for nothing
  return clock;
}

test("pauses of the process are no jump and hide none, wherever they fall between the readings of the clocks", (t) => {
  const readings = 8;
  for (const jump of [0, 50, 5000]) {
    for (let pattern = 0; pattern < 2 ** readings; pattern++) {
      let pauses = [];
      const clock = loadClocks(t, () => pauses.shift() ?? 0);
      const before = clock.wallClock;
      clock.wallClock = () => before() + jump;
      pauses = Array.from({ length: readings }, (_, i) => (pattern >> i) % 2 ? 100 : 0);
      const described = `a jump of ${jump} ms, and the pauses ${pauses.join()}`;
      while (pauses.length > 0) {
        assert.equal(clock.jumps(clock.now()), jump, described);
      }
      assert.equal(clock.jumps(clock.now()), jump, described);
    }
  }
});

test("a fake monotonic clock that never reads the same twice does not hang the client", (t) => {
  for (const step of [1, 100, NaN]) {
    let readings = 0;
    const clock = loadClocks(t, () => {
      assert.ok(++readings < 1000, `the client keeps reading a clock that steps by ${step}`);
      return step;
    });
    clock.jumps(clock.now());
  }
});
