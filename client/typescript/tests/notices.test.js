// What a client tells its application unasked: the time to stop, a call that waits behind itself, and the observer's events.
const assert = require("node:assert/strict");
const { AsyncLocalStorage } = require("node:async_hooks");
const { describe, test } = require("node:test");
const { keyFor } = require("ticketlock");
const { aborted } = require("./helpers.js");
const { holder, World } = require("./simulation.js");

describe("Time to stop", () => {
  const options = { leaseMs: 30_000, stopBeforeMs: 15_000 };

  test("it never comes while renewals are answered", async (t) => {
    const { world, held, leader } = await holder(t, 1, options);
    leader.answerMs = 2000;
    await world.pass(300_000);
    assert.equal(held.signal.aborted, false);
  });

  test("the lock stays valid, and is still renewed", async (t) => {
    const { world, held, leader } = await holder(t, 1, options);
    const { signal } = held;
    world.cut(leader, "down");
    await world.pass(30_000, () => signal.aborted);
    assert.equal(Math.ceil(held.remainingMs), 15_000);
    assert.deepEqual([signal.reason.name, signal.reason.reason], ["LockLostError", "no-answer"]);
    assert.match(signal.reason.message, /told to stop 15000 ms before.*connection refused/);
    leader.state = "up";
    await world.pass(60_000);
    await world.within(10, held.release());
  });

  test("work that stops with an error fails as a loss, and work that returns succeeds", async (t) => {
    const world = new World(t, 1);
    const client = world.client();
    const stopped = (finish) => world.within(30_000, client.withLock("k", options, async ({ signal }) => {
      world.cut(world.leader, "down");
      await aborted(signal);
      world.leader.state = "up";
      return finish(signal);
    }));
    const own = new Error("own");
    await assert.rejects(stopped(() => Promise.reject(own)), { name: "LockLostError", reason: "no-answer", cause: own });
    await assert.rejects(stopped((signal) => signal.throwIfAborted()), (error) => error.reason === "no-answer" && !("cause" in error));
    assert.equal(await stopped(() => "done"), "done");
  });

  test("under a fixed lease it moves with each renewal, and may be most of the lease", async (t) => {
    const fixed = { renew: false, leaseMs: 10_000, stopBeforeMs: 9000 };
    const { world, client, held } = await holder(t, 1, fixed);
    await world.within(10, held.renew(20_000));
    await world.pass(11_000);
    assert.deepEqual([held.valid, held.signal.reason.reason], [true, "not-renewed"]);
    const other = await world.within(10, client.acquire("other", fixed));
    await world.within(10, other.renew(20_000));
    await world.pass(10_900);
    assert.equal(other.signal.aborted, false);
    await assert.rejects(client.acquire("k", { ...fixed, stopBeforeMs: 10_000 }), RangeError);
  });
});

describe("Not behind itself", () => {
  /** Returns a client with these locks on a key for which every further acquire waits. */
  async function holding(t, ...locks) {
    const world = new World(t, 1);
    const client = world.client();
    const held = await world.within(100, Promise.all(locks.map((options) => client.acquire("k", options))));
    world.taken.add("k");
    return { world, client, held, wait: (options, keys = "k") => void client.acquire(keys, options).catch(() => {}) };
  }

  test("one warning comes after 10 s, however many calls wait and for however long", async (t) => {
    const { world, wait } = await holding(t, {});
    await world.pass(4000);
    wait();
    await world.pass(9900);
    assert.deepEqual(world.logged, []);
    wait();
    await world.pass(200);
    assert.match(world.logged[0], /waited 10 s for "k".*waiting for itself/);
    await world.pass(100_000);
    assert.equal(world.logged.length, 1);
  });

  const [shared, two] = [{ shared: true }, { limit: 2 }];
  for (const [name, locks, options, warnings] of [
    ["another client", [], {}, 0],
    ["a reader, as a reader", [shared], shared, 0],
    ["a reader, as a writer", [shared], {}, 1],
    ["a writer, as a reader", [{}], shared, 1],
    ["one of two places", [two], two, 0],
    ["both places", [two, two], two, 1],
  ]) {
    test(`a call behind ${name} gets ${warnings} warnings`, async (t) => {
      const { world, wait } = await holding(t, ...locks);
      wait(options);
      await world.pass(60_000);
      assert.equal(world.logged.length, warnings);
    });
  }

  test("the warning names the key of a set that is in the way", async (t) => {
    const { world, wait } = await holding(t, {});
    world.taken.add("a");
    wait({}, ["a", "k"]);
    await world.pass(11_000);
    assert.match(world.logged.join(), /for "k"/);
  });

  test("a queue that moves causes none, until one grant has lasted", async (t) => {
    const { world, client, wait } = await holding(t);
    wait();
    await world.pass(100);
    world.taken.delete("k");
    for (let turn = 0; turn < 5; turn++) {
      await world.within(9100, client.withLock("k", () => new Promise((resolve) => world.after(9000, resolve))));
    }
    assert.deepEqual(world.logged, []);
    await world.within(10, client.acquire("k"));
    await world.pass(11_000);
    assert.equal(world.logged.length, 1);
  });
});

describe("Observable", () => {
  function observed(t, then = () => {}) {
    const world = new World(t, 1);
    const events = [];
    const client = world.client(undefined, { observer: (event) => (events.push(event), then(event, world)) });
    return { world, client, events, outcomes: () => events.map(({ kind, outcome, error }) => [kind, outcome, error?.name].join(" ").trim()) };
  }

  test("an acquire and its end have the keys and the times, and run in the caller's context", async (t) => {
    const storage = new AsyncLocalStorage();
    const contexts = [];
    const { world, client, events } = observed(t, () => contexts.push(storage.getStore()));
    await world.within(100, client.ping());
    world.leader.answerMs = 300;
    const work = () => new Promise((resolve) => world.after(2000, resolve));
    await world.within(3000, storage.run("caller", () => client.withLock(["b", "a b"], work)));
    const keys = [keyFor("a b"), "b"];
    assert.deepEqual(events, [
      { kind: "acquire", keys, outcome: "acquired", waitedMs: 300, heldMs: 0 },
      { kind: "end", keys, outcome: "released", waitedMs: 300, heldMs: 2000, error: undefined },
    ]);
    assert.deepEqual(contexts, ["caller", "caller"]);
  });

  test("each lock ends once, with its outcome", async (t) => {
    const { world, client, outcomes } = observed(t);
    const take = (key, options) => world.within(100, client.acquire(key, options));
    const locks = [await take("detached"), await take("fixed", { renew: false, leaseMs: 1000 }), await take("early"), await take("late")];
    locks[0].detach();
    world.forgotten.add("early");
    await world.pass(11_000);
    world.forgotten.add("late"); // only its release finds that out
    await world.within(100, Promise.allSettled([...locks, ...locks].map((held) => held.release())));
    assert.deepEqual(outcomes().slice(4), ["end detached", "end expired LockLostError", "end lost LockLostError", "end lost LockLostError"]);
  });

  test("a call that gets no lock has one event", async (t) => {
    const { world, client, outcomes } = observed(t);
    const controller = new AbortController();
    const waiting = client.acquire("taken", { signal: controller.signal });
    await world.pass(100);
    controller.abort();
    await assert.rejects(waiting);
    world.cut(world.leader, "down");
    await assert.rejects(world.within(7000, client.tryAcquire("k")));
    assert.deepEqual(outcomes(), ["acquire cancelled AbortError", "acquire failed UnavailableError"]);
  });

  test("work does not start if the observer has used up its lease", async (t) => {
    const { world, client, outcomes } = observed(t, ({ kind }, slow) => (slow.time += kind === "acquire" ? 30_000 : 0));
    await assert.rejects(world.within(60_000, client.withLock("k", assert.fail)), (error) => error.reason === "not-renewed" && !error.cause);
    assert.deepEqual(outcomes(), ["acquire acquired", "end lost LockLostError"]);
  });

  test("an observer may throw what cannot be turned into a string", async (t) => {
    const { world, client } = observed(t, () => Promise.reject(Object.create(null)));
    await world.within(100, client.withLock("k", () => {}));
    await world.pass(1);
    assert.match(world.logged.join(), /the observer has failed/);
  });

  for (const [name, fail] of Object.entries({ throws: () => assert.fail("a bug"), rejects: async () => assert.fail("a bug") })) {
    test(`an observer that ${name} is logged, and changes nothing`, async (t) => {
      const { world, client, outcomes } = observed(t, fail);
      assert.equal(await world.within(100, client.withLock("k", () => 7)), 7);
      await world.pass(1);
      assert.deepEqual([outcomes(), world.logged], [["acquire acquired", "end released"], ["ticketlock: the observer has failed: a bug"]]);
    });
  }
});
