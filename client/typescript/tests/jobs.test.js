// Pools and holder IDs: first with a real server, and then on a simulated one for what a real one does only by chance.
const assert = require("node:assert/strict");
const { getEventListeners } = require("node:events");
const { test } = require("node:test");
const { inspect } = require("node:util");
const { HolderConflictError, keyFor, LockHeldError, LockLostError, ProtocolError, SupersededError } = require("ticketlock");
const { block, isFree, start, until } = require("./helpers.js");
const { World } = require("./simulation.js");

const HOUR = 3_600_000;
const forAnHour = { leaseMs: HOUR };

/** Returns names that are not their own keys, in the order of those keys. */
function pool(size) {
  return Array.from({ length: size }, (_, i) => `gpu ${String(i).padStart(2, "0")}`);
}

test("a lock from a pool has only the names that it got", async (t) => {
  const { client } = await start(t);
  const names = pool(4);
  const first = await client.acquire(names[0]);
  assert.deepEqual(first.names, [names[0]]);
  const given = names.toReversed();
  const call = client.withLock(given, { take: 2, renew: false }, async (held) => {
    assert.deepEqual(held.names, [names[1], names[2]]);
    assert.deepEqual([held.key, held.keys, held.place], [keyFor(names[1]), held.names.map(keyFor), undefined]);
    assert.ok(await isFree(client, names[3]));
    await held.renew(HOUR);
  });
  given.length = 0; // the array is the caller's
  await call;
  const held = await client.acquire(names, { take: 3, waitMs: 0 });
  await client.release(held.names, held.detach());
  assert.ok(await isFree(client, names.slice(1)));
  await first.release();
});

test("the largest pool with the longest keys, many times in one write", async (t) => {
  const { client } = await start(t);
  const names = pool(64).map((name) => name.padEnd(200, "x"));
  const options = { ...forAnHour, take: 16, waitMs: 0, note: "n".repeat(120) };
  const results = await Promise.allSettled([1, 2, 3, 4, 5].map((job) => client.acquireAs(String(job).repeat(128), names, options)));
  assert.ok(results.pop().reason instanceof LockHeldError);
  assert.deepEqual(results.flatMap(({ value }) => value.names), names);
});

test("another client enters again, renews and releases", async (t) => {
  const { client, server } = await start(t);
  const other = server.client();
  const id = "pull request 12";
  const first = await client.acquireAs(id, "k", forAnHour);
  assert.deepEqual(first, { ...first, keys: ["k"], names: ["k"], place: undefined, limit: 1, enteredAgain: false });
  await client.close();
  assert.equal((await other.inspect("k")).holder.note, id);
  await assert.rejects(other.acquireAs("another", "k", { ...forAnHour, waitMs: 0 }), LockHeldError);

  const second = await other.acquireAs(id, "k", { leaseMs: 1000, waitMs: 0 });
  assert.ok(second.enteredAgain && second.token > first.token);
  assert.ok(second.remainingMs > HOUR / 2 && second.remainingMs < HOUR, "it has the later of the two deadlines");

  const renewed = await other.renewAs(id, "k", { leaseMs: 2 * HOUR });
  assert.deepEqual([renewed.token, renewed.enteredAgain, renewed.remainingMs > HOUR], [second.token, false, true]);

  assert.equal(await other.releaseAs("another", "k"), false);
  assert.equal(await other.releaseAs(id, "k"), true);
  assert.ok(await isFree(other, "k"));
  await assert.rejects(other.renewAs(id, "k", forAnHour), { name: "LockLostError", reason: "not-held" });
});

test("a holder ID finds its keys in a pool, and keeps its place in a semaphore", async (t) => {
  const { client } = await start(t);
  const names = pool(20);
  await client.acquireAs("repair", names[0], forAnHour);
  assert.deepEqual((await client.acquireAs("job", names, { ...forAnHour, take: 2 })).names, [names[1], names[2]]);
  assert.deepEqual((await client.renewAs("job", names[2], forAnHour)).names, [keyFor(names[1]), names[2]]);
  assert.ok(await client.releaseAs("job", names));
  assert.ok(await isFree(client, names.slice(1, 3)));
  const places = [];
  for (const id of ["first", "second", "second"]) {
    places.push((await client.acquireAs(id, "k", { ...forAnHour, limit: 2 })).place);
  }
  assert.deepEqual(places, [0, 1, 1]);
});

test("the options of a holder ID count also if they are inherited", async (t) => {
  const { client } = await start(t);
  const inheriting = (options) => Object.create({ ...forAnHour, ...options });
  const fromPool = await client.acquireAs("job", pool(2), inheriting({ take: 1 }));
  assert.deepEqual([fromPool.names, fromPool.remainingMs > HOUR / 2], [pool(1), true]);
  assert.equal((await client.acquireAs("job", "k", inheriting({ limit: 2, note: "reboot" }))).limit, 2);
  assert.equal((await client.inspect("k")).holder.note, "reboot");
  await assert.rejects(client.acquireAs("job", "l", inheriting({ signal: AbortSignal.abort() })), { name: "AbortError" });
  assert.ok((await client.renewAs("job", "k", inheriting({ leaseMs: 2 * HOUR }))).remainingMs > HOUR);
});

test("a later call or a release supersedes a waiter, and a conflict changes nothing", async (t) => {
  const { client } = await start(t);
  await client.withLock("k", async () => {
    const first = client.acquireAs("job", "k", forAnHour);
    const second = assert.rejects(client.acquireAs("job", "k", forAnHour), SupersededError);
    await assert.rejects(first, SupersededError);
    assert.equal(await client.releaseAs("job", "k"), false);
    await second;
  });
  await client.acquireAs("job", "k", forAnHour);
  await client.acquireAs("job", "l", forAnHour);
  await assert.rejects(client.acquireAs("job", "k", { ...forAnHour, limit: 2 }), HolderConflictError);
  await assert.rejects(client.renewAs("job", ["k", "l"], forAnHour), HolderConflictError);
  await assert.rejects(client.releaseAs("job", ["k", "l"]), HolderConflictError);
  assert.deepEqual([await isFree(client, "k"), await isFree(client, "l")], [false, false]);
});

test("an acquire that is aborted after its grant is undone, unless another call relies on the lock", async (t) => {
  const { client, server } = await start(t);
  async function abortAfterGrant() {
    const controller = new AbortController();
    const observed = server.client({ observer: () => controller.abort() });
    await assert.rejects(observed.acquireAs("job", "k", { ...forAnHour, signal: controller.signal }), { name: "AbortError" });
    await observed.close(); // this waits for the withdrawal
  }
  await abortAfterGrant();
  await until(() => isFree(client, "k"));
  await client.acquireAs("job", "k", forAnHour);
  await abortAfterGrant();
  assert.equal(await isFree(client, "k"), false);
});

test("the observer gets the granted keys and no end of a receipt, and a slow one leaves no receipt that is over", async (t) => {
  const { server } = await start(t);
  const events = [];
  const client = server.client({ observer: ({ outcome, keys }) => events.push([outcome, ...keys]) });
  await client.acquireAs("job", ["a", "b"], { ...forAnHour, take: 1 });
  await client.withLock(["a", "b"], { take: 1 }, () => {});
  await assert.rejects(client.acquireAs("other", ["a", "b"], { ...forAnHour, take: 2, waitMs: 0 }), LockHeldError);
  await client.releaseAs("job", ["a", "b"]);
  assert.deepEqual(events, [["acquired", "a"], ["acquired", "b"], ["released", "b"], ["held", "a", "b"]]);
  await assert.rejects(server.client({ observer: () => block(60) }).acquireAs("job", "k", { leaseMs: 50 }), LockLostError);
});

test("bad arguments are refused, and nothing is sent", async (t) => {
  const world = new World(t, 1);
  const client = world.client();
  for (const [size, options, name, message] of [
    [2, { take: 0 }, "RangeError", /from 1 to 16/],
    [20, { take: 17 }, "RangeError", /from 1 to 16/],
    [2, { take: 1.5 }, "RangeError", /whole number/],
    [2, { take: "1" }, "TypeError", /take must be of type number/],
    [2, { take: 3 }, "RangeError", /which is 2/],
    [2, { take: 1, limit: 2 }, "TypeError", /cannot be combined/],
    [2, { take: 2, shared: true }, "TypeError", /cannot be combined/],
    [65, { take: 1 }, "RangeError", /a pool must have 1 to 64 keys/],
    [17, {}, "RangeError", /a key set must have 1 to 16 keys, not 17; for more, see docs\/FENCING.md#lock-more-than-16-keys/],
    [1, { holderId: "job" }, "TypeError", /unknown option holderId/],
  ]) {
    await assert.rejects(client.withLock(pool(size), options, assert.fail), { name, message }, inspect(options));
    await assert.rejects(client.acquireAs("job", pool(size), { ...forAnHour, ...options }), { name, message }, inspect(options));
  }
  for (const [call, options] of [["acquireAs", forAnHour], ["renewAs", forAnHour], ["releaseAs", {}]]) {
    await assert.rejects(client[call]("", "k", options), { name: "RangeError", message: /holder ID is empty/ });
    await assert.rejects(client[call](undefined, "k", options), { name: "TypeError", message: /holder ID must be a string/ });
    await assert.rejects(client[call]("j".repeat(65_537), "k", options), { name: "RangeError", message: /holder ID must be at most/ });
    await assert.rejects(client[call]("job", [], options), RangeError);
    await assert.rejects(client[call]("job", "k", { ...options, signal: AbortSignal.abort() }), { name: "AbortError" });
    for (const needsHandle of [{ renew: true }, { atLeastMs: 1 }, { stopBeforeMs: 1 }]) {
      await assert.rejects(client[call]("job", "k", { ...options, ...needsHandle }), /unknown option/);
    }
  }
  for (const call of ["acquireAs", "renewAs"]) {
    await assert.rejects(client[call]("job", "k"), TypeError);
    await assert.rejects(client[call]("job", "k", {}), /leaseMs must be a number/);
  }
  await world.pass(100);
  assert.deepEqual(world.links, []);
});

const LEASE = 100_000;

/** The simulated leader grants the last keys of a pool. */
function simulate(t) {
  const world = new World(t, 1);
  const client = world.client();
  return {
    world,
    client,
    acquireAs: () => world.within(3 * LEASE, client.acquireAs("job", ["a", "b"], { leaseMs: LEASE, take: 1 })),
    sent: () => world.requests.filter(({ operation }) => operation !== "probe").map(({ operation, key }) => `${operation} ${key}`),
  };
}

for (const [name, wait, granted, seconds, requests] of [
  ["the time left counts from when the try was sent, and nothing follows a receipt", 9000, LEASE, 91, ["acquire a"]],
  ["after a long wait, the lock is renewed by its token", 11_000, LEASE, 100, ["acquire a", "renew b"]],
  ["that renewal does not shorten a longer lease", 11_000, 2 * LEASE, 189, ["acquire a", "renew b"]],
]) {
  test(name, async (t) => {
    const { world, acquireAs, sent } = simulate(t);
    world.stalledUntil = world.time + wait;
    world.receipt.remainingMs = granted;
    assert.equal(Math.round((await acquireAs()).remainingMs / 1000), seconds);
    await world.pass(3 * LEASE);
    assert.deepEqual([sent(), world.open], [requests, []]);
  });
}

test("a jump of the wall clock counts as time waited", async (t) => {
  const { world, acquireAs } = simulate(t);
  world.stalledUntil = world.time + 100;
  world.after(50, () => (world.jumped += 5000));
  assert.equal(Math.round((await acquireAs()).remainingMs / 1000), 95);
});

test("a grant that has gone is withdrawn, and neither released nor asked for again", async (t) => {
  const { world, acquireAs, sent } = simulate(t);
  world.stalledUntil = world.time + 11_000;
  world.forgotten.add("b");
  await assert.rejects(acquireAs(), LockLostError);
  await world.pass(100);
  assert.deepEqual(sent(), ["acquire a", "renew b", "withdraw a"]);
});

test("a pool whose grant has gone gives that back, and queues again for all its keys", async (t) => {
  const { world, client, sent } = simulate(t);
  world.stalledUntil = world.time + 11_000;
  world.forgotten.add("b");
  const held = await world.within(LEASE, client.acquire(["a", "b"], { leaseMs: LEASE, take: 1 }));
  assert.deepEqual([sent(), held.keys], [["acquire a", "renew b", "release b", "acquire a"], ["b"]]);
});

test("a grant of other keys than were asked for is refused and withdrawn", async (t) => {
  const { world, acquireAs } = simulate(t);
  for (const keys of [["c"], ["a", "b"]]) {
    world.receipt.keys = keys;
    await assert.rejects(acquireAs(), ProtocolError);
    await world.pass(1000);
  }
  assert.equal(world.sent("withdraw").length, 2);
});

test("a release that has the token repeats only its second step", async (t) => {
  const { world, client, sent } = simulate(t);
  world.forgotten.add("b");
  const releasing = client.releaseAs("job", ["a", "b"]);
  await world.pass(100, () => world.sent("release").length > 0);
  world.cut(world.leader);
  assert.equal(await world.within(1000, releasing), true);
  assert.deepEqual(sent(), ["find by ID a", "release b", "release b"]);
});

test("both steps of a release share one leader timeout, and neither is repeated afterwards", async (t) => {
  const { world, client } = simulate(t);
  world.leader.answerMs = 3100;
  await assert.rejects(world.within(6100, client.releaseAs("job", "a")), { name: "UnavailableError" });
  world.cut(world.leader);
  const before = world.sent("release").length;
  await world.pass(LEASE);
  assert.deepEqual([before > 0, world.sent("release").length], [true, before]);
});

test("an unknown refusal does not pass for nothing held", async (t) => {
  const { world, client } = simulate(t);
  world.obstacle = 99;
  await assert.rejects(world.within(100, client.releaseAs("job", "a")), ProtocolError);
});

test("a signal ends a renewal or a release, and keeps no listener", async (t) => {
  const { world, client } = simulate(t);
  const controller = new AbortController();
  const { signal } = controller;
  await world.within(100, client.releaseAs("job", "a", { signal }));
  assert.deepEqual(getEventListeners(signal, "abort"), []);
  world.stalledUntil = world.time + LEASE;
  const calls = [client.renewAs("job", "a", { leaseMs: LEASE, signal }), client.releaseAs("job", "a", { signal })];
  controller.abort();
  await Promise.all(calls.map((call) => assert.rejects(call, { name: "AbortError" })));
});

test("a pool waits for itself only if the client's own locks leave too few keys", async (t) => {
  const { world, client } = simulate(t);
  await world.within(100, client.acquire("b"));
  world.taken.add("a");
  void client.acquire(["a", "b", "c"], { take: 2 });
  await world.pass(20_000);
  assert.deepEqual(world.logged, []);
  void client.acquire(["a", "b", "c"], { take: 3 });
  await world.pass(20_000);
  assert.match(world.logged.join(), /waited 10 s for "b"/);
});

for (const [name, waitMs, periodsLeft, askedAt, isGranted] of [
  ["a short period", 60_000, [3000], [0, 3000], true],
  ["a long one", 60_000, [12_000, 7000, 2000], [0, 5000, 10_000, 12_000], true],
  ["one that is ended early", undefined, [8 * HOUR], [0, 5000], true],
  ["one with no time left", 60_000, [0, 0], [0, 100, 200], true],
  ["the wait ends meanwhile", 120, [0, 0, 0], [0, 100, 100], false],
  ["one that outlasts the wait", 3000, [3000], [0], false],
  ["one that grows", 10_000, [3000, 30_000], [0, 3000], false],
  ["a single try", 0, [0], [0], false],
]) {
  test(`a job asks again when the waiting period ends: ${name}`, async (t) => {
    const { world, client } = simulate(t);
    world.periodsLeft = [...periodsLeft];
    const call = world.within(askedAt.at(-1) + 50, client.acquireAs("job", "a", { leaseMs: LEASE, waitMs }));
    const why = `a waiting period after an outage, and grant no lock for another ${periodsLeft.at(-1) / 1000} s, so that any earlier lease can end`;
    await (isGranted ? call : assert.rejects(call, { name: "UnavailableError", message: `"a" was not granted: the servers are in ${why}` }));
    const times = world.sent("acquire").map(({ at }) => at);
    assert.deepEqual(times.map((at) => Math.round((at - times[0]) / 100) * 100), askedAt);
  });
}

for (const name of ["AbortError", "ClientClosedError"]) {
  test(`${name} ends the pause for a waiting period at once, and leaves nothing`, async (t) => {
    const { world, client, sent } = simulate(t);
    const controller = new AbortController();
    world.periodsLeft = [HOUR];
    const call = client.acquireAs("job", "a", { leaseMs: LEASE, signal: controller.signal });
    await world.pass(1000);
    void (name === "AbortError" ? controller.abort() : client.close());
    await assert.rejects(world.within(0, call), (error) => error.name === name && !error.message.includes("outcome unknown"));
    await world.pass(LEASE);
    assert.deepEqual([sent(), world.logged], [["acquire a"], []]);
  });
}

test("an outage after the pause for a waiting period is no unknown outcome", async (t) => {
  const { world, client } = simulate(t);
  world.periodsLeft = [3000];
  const call = client.acquireAs("job", "a", { leaseMs: LEASE, waitMs: 10_000 });
  await world.pass(1000);
  world.cut(world.leader, "down");
  await assert.rejects(world.within(LEASE, call), ({ message }) => message.includes("refused") && !message.includes("outcome unknown"));
});
