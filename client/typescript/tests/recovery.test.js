// The rules of recovery, with the timers of docs/internals/RECOVERY.md. All times here are simulated.
const assert = require("node:assert/strict");
const { describe, test } = require("node:test");
const limits = require("../dist/limits.js");
const { holder, World } = require("./simulation.js");

const HOUR = 3_600_000;
// A release returns after 6 s without a server. No timer sleeps for less than 1 ms, so a try just before that can delay it.
const RELEASE_TIME = 6001;

async function addWaiter({ world, client }, signal) {
  client.acquire("taken", { signal }).catch(() => {});
  await world.pass(10);
}

function numbers(links) {
  return links.map(({ number }) => number);
}

function gaps(links) {
  return links.slice(1).map(({ dialledAt }, i) => dialledAt - links[i].dialledAt);
}

describe("Kept if it can be", () => {
  for (const ms of [3200, 4000, 12_000]) {
    test(`every answer and every handshake takes ${ms} ms`, async (t) => {
      const { world, held, leader } = await holder(t, 1);
      leader.answerMs = leader.handshakeMs = ms;
      await world.pass(120_000);
      held.check();
    });
  }

  test("a renewal counts from when it was sent, and so do those that were sent after it", async (t) => {
    const { world, held, leader } = await holder(t, 1);
    leader.answerMs = 4000;
    await world.pass(30_000, () => world.sent("renew").length === 2);
    leader.answerMs = HOUR;
    for (const { at } of world.sent("renew")) {
      await world.pass(at + 4000 - world.time);
      assert.ok(Math.abs(held.remainingMs - (limits.guaranteedPart(30_000) - 4000)) < 1, `${held.remainingMs} ms are left`);
    }
  });

  test("an answer that takes a minute still counts", async (t) => {
    const { world, held, leader } = await holder(t, 1, { leaseMs: 150_000 });
    leader.answerMs = 60_000;
    await world.pass(160_000);
    held.check();
  });

  test("a late answer revives no lock", async (t) => {
    const { world, held } = await holder(t, 1);
    world.stalledUntil = world.time + 30_000;
    await world.pass(31_000);
    assert.throws(() => held.check(), { reason: "no-answer" });
  });

  test("the renewal of a late grant is repeated on another connection", async (t) => {
    const { world, client, first, leader } = await holder(t, 1, { leaseMs: HOUR });
    leader.answerMs = 200;
    const call = client.acquire("short", { leaseMs: 1500, waitMs: 0 });
    await world.pass(200);
    first.silent = true;
    (await world.within(1000, call)).check();
  });

  test("a member that refuses the secret keeps a renewal from no other, but fails a call", async (t) => {
    const { world, client, held, leader } = await holder(t, 3);
    world.leader = world.members[2];
    world.cut(leader, "refusing");
    await assert.rejects(world.within(100, client.acquire("other")), { name: "AuthenticationError" });
    await world.pass(60_000);
    held.check();
  });

  test("a holder tries harder as its lease runs out", async (t) => {
    const { world, held, leader } = await holder(t, 1);
    world.cut(leader, "down");
    await world.pass(held.remainingMs - 50);
    leader.state = "up";
    await world.pass(1000);
    held.check();
  });

  test("a waiter keeps its position through a stall, which leaves few connections open", async (t) => {
    const scene = await holder(t, 3, { leaseMs: 300_000 });
    const { world, client, held } = scene;
    await addWaiter(scene);
    client.acquire("short", { leaseMs: 600 });
    await world.pass(10);
    world.stalledUntil = world.time + 280_000;
    await world.pass(279_000);
    assert.ok(world.open.length < 16, `${world.open.length} connections are open`);
    await world.pass(60_000);
    held.check();
    assert.equal(world.sent("acquire").filter(({ key }) => key === "taken").length, 1);
    assert.ok(world.open.length <= 4, `${world.open.length} connections are open`);
  });

  test("a connection that has lost is reset for a waiter, but only after its grace", async (t) => {
    const scene = await holder(t, 1, { leaseMs: 900 });
    const { world, held, first } = scene;
    await addWaiter(scene);
    first.silent = true;
    await world.pass(7000);
    held.check();
    assert.equal(first.closedAt - first.requests.findLast(({ operation }) => operation === "renew").at, 3500);
    assert.equal(world.sent("acquire").length, 3);
  });

  test("a connection that has lost is not reset for renewals alone", async (t) => {
    const { world, held, first, leader } = await holder(t, 1);
    leader.answerMs = HOUR;
    await world.pass(11_000);
    leader.answerMs = 1;
    await world.pass(120_000);
    held.check();
    assert.equal(first.closedAt, undefined);
    assert.equal(world.sent("probe").length, 0);
  });

  for (const leaseMs of [1000, 3000, HOUR]) {
    test(`all connections fall silent together, under a lease of ${leaseMs} ms`, async (t) => {
      const { world, client, held } = await holder(t, 3, { leaseMs });
      world.links.forEach((link) => (link.silent = true));
      await world.within(5000, client.acquire("other", { waitMs: 0 }));
      held.check();
    });
  }

  test("a late probe goes on to another member", async (t) => {
    const { world, client, first } = await holder(t, 2, { leaseMs: HOUR });
    first.silent = true;
    world.members[1].answerMs = HOUR;
    await world.within(19_000, client.acquire("other"));
  });

  test("a single try gets past a member that never answers", async (t) => {
    const world = new World(t, 2);
    world.members[0].answerMs = HOUR;
    world.leader = world.members[1];
    await world.within(4000, world.client().acquire("k", { waitMs: 0 }));
  });
});

describe("Silence is noticed", () => {
  test("a connection ends after 25 s of silence, however much is sent", async (t) => {
    const scene = await holder(t, 1, { leaseMs: HOUR });
    const { world, first, leader } = scene;
    leader.state = "vanished";
    for (let i = 0; i < 10; i++) {
      await addWaiter(scene);
      await world.pass(3000);
    }
    assert.equal(first.closedAt - (first.requests[0].at + 1), 25_000);
  });

  test("a waiter leaves a dead connection when a keep-alive is missing", async (t) => {
    const { world, client, first } = await holder(t, 1, { leaseMs: HOUR });
    const call = client.acquire("taken");
    await world.pass(2000);
    first.silent = true;
    world.taken.clear();
    await world.within(15_600, call);
  });

  for (const clock of ["time", "jumped"]) {
    test(`the first call after a freeze avoids the old connection: ${clock}`, async (t) => {
      const { world, client, first } = await holder(t, 1, { leaseMs: HOUR });
      first.silent = true;
      world[clock] += 26_000;
      await world.within(100, client.acquire("other"));
      assert.equal(first.requests.length, 1);
    });
  }

  test("what has arrived during a freeze saves a connection", async (t) => {
    const scene = await holder(t, 1, { leaseMs: HOUR });
    const { world, client, first } = scene;
    await addWaiter(scene);
    world.time += 60_000;
    await world.within(100, client.acquire("other"));
    assert.deepEqual([world.links.length, first.closedAt], [1, undefined]);
  });

  for (const name of [undefined, "unknown:1"]) {
    test(`a waiter leaves a vanished leader as soon as ${name ?? "its successor"} is announced`, async (t) => {
      const scene = await holder(t, 3);
      const { world, leader } = scene;
      await addWaiter(scene);
      leader.state = "vanished";
      world.elect(world.links[1].member, name);
      await world.pass(210);
      assert.equal(world.sent("acquire").at(-1).link.number, 1);
    });
  }
});

describe("Released in the end", () => {
  async function releaseInOutage(t, state, options, release = (held) => held.release()) {
    const scene = await holder(t, 1, options);
    const { world, held, leader } = scene;
    world.cut(leader, state);
    const askedAt = world.time;
    await world.within(RELEASE_TIME, release(held));
    return { ...scene, askedAt };
  }

  for (const state of ["down", "vanished", "refusing"]) {
    test(`a release is repeated until it is answered, after the server was ${state}`, async (t) => {
      const { world, leader } = await releaseInOutage(t, state, { leaseMs: HOUR });
      await world.pass(60_000);
      const before = world.sent("release").length;
      leader.state = "up";
      await world.pass(3200);
      assert.equal(world.sent("release").length, before + 1);
      await world.pass(30_000);
      assert.equal(world.sent("release").length, before + 1);
      assert.equal(world.open.length, 0);
    });
  }

  test("so is a withdrawal", async (t) => {
    const scene = await holder(t, 1);
    const { world, leader } = scene;
    const controller = new AbortController();
    await addWaiter(scene, controller.signal);
    world.cut(leader, "down");
    controller.abort();
    await world.pass(20_000);
    leader.state = "up";
    await world.pass(2200);
    assert.deepEqual(world.sent("withdraw").map(({ id }) => id), [world.sent("acquire")[1].id]);
  });

  test("a release is given up when its lease has ended", async (t) => {
    const { world, askedAt } = await releaseInOutage(t, "down");
    await world.pass(60_000);
    const last = world.links.at(-1).dialledAt - askedAt;
    assert.ok(last > 27_000 && last <= 30_000, `the last try came after ${last} ms`);
    assert.ok(world.clientTimer.isOver);
  });

  for (const [delayMs, outage] of [[100_000, 50_000], [10_000, 10_000]]) {
    test(`a release with a delay of ${delayMs} ms keeps its end, and its opcode`, async (t) => {
      const { world, leader, askedAt } = await releaseInOutage(t, "down", {}, (held) => held.releaseAfter(delayMs));
      await world.pass(outage);
      leader.state = "up";
      await world.pass(60_000);
      const [, { operation, at, delay }, ...more] = world.requests;
      assert.deepEqual([operation, delay, more.length], ["release later", Math.max(askedAt + delayMs - at, 0), 0]);
    });
  }

  // A millisecond more would be refused by a server whose --max-lease is that delay.
  test("a delay is not rounded up, whatever the clock reads", async (t) => {
    const { world, client } = await holder(t, 1);
    for (let i = 0; i < 20; i++) {
      const lock = await world.within(10, client.acquire("done"));
      world.time += 0.1;
      await world.within(10, lock.releaseAfter(60_000));
    }
    assert.deepEqual(world.sent("release later").map(({ delay }) => delay), Array(20).fill(60_000));
  });

  test("the backlog is bounded, and follows the renewals", async (t) => {
    const bound = limits.MAX_BACKLOG;
    t.after(() => (limits.MAX_BACKLOG = bound));
    limits.MAX_BACKLOG = 2;
    const { world, client, leader } = await holder(t, 1, { leaseMs: 60_000 });
    const locks = await world.within(10, Promise.all(["a", "b", "c"].map((key) => client.acquire(key, { leaseMs: HOUR }))));
    world.cut(leader, "down");
    for (const lock of locks) {
      await world.within(RELEASE_TIME, lock.release());
    }
    leader.state = "up";
    await world.pass(3000);
    assert.deepEqual(world.links.at(-1).requests.map(({ operation, key }) => `${operation} ${key}`), ["renew k", "release a", "release b"]);
    assert.match(world.logged.join(), /"c" is left to its lease/);
  });

  test("the dials of the backlog let the process exit within a second, at any moment", async (t) => {
    const { world, held } = await holder(t, 3, { leaseMs: HOUR });
    world.members.forEach((member) => world.cut(member, "vanished"));
    await world.within(RELEASE_TIME, held.release());
    const [dials, returnedAt] = [world.links.length, world.time];
    await world.pass(60_000);
    const background = world.links.slice(dials, -1);
    assert.ok(background.length > 20 && !world.clientTimer.hasRef);
    for (const { number, dialledAt, closedAt } of world.links.slice(1, -1)) {
      assert.ok(closedAt <= Math.max(dialledAt + 1000, returnedAt + 100), `dial ${number} has held up the exit`);
    }
    for (const { number, dialledAt } of background) {
      assert.ok(world.links.slice(0, number).every(({ closedAt }) => closedAt + 50 <= dialledAt), `there is no gap before dial ${number}`);
    }
  });

  test("the backlog follows a name, but does not ask a slow name server twice", async (t) => {
    const world = new World(t, 2);
    const [old, next] = world.members;
    world.hosts.locks = [old.ip];
    const client = world.client("locks:5225");
    const [a, b] = await world.within(100, Promise.all(["a", "b"].map((key) => client.acquire(key, { leaseMs: HOUR }))));
    world.cut(old, "down");
    world.relayRefusal = "the follower does not reach the leader either";
    await world.within(RELEASE_TIME, a.release());
    await world.within(RELEASE_TIME, b.release());
    world.lookupMs = 5000;
    world.lookups = [];
    await world.pass(2100);
    world.hosts.locks = [next.ip];
    await world.pass(60_000);
    assert.equal(world.lookups.length, 1);
    world.leader = next;
    await world.pass(4000);
    assert.deepEqual(world.links.at(-1).requests.filter(({ operation }) => operation === "release").map(({ key }) => key), ["a", "b"]);
  });

  test("a closed client dials no more", async (t) => {
    const { world, client, held } = await holder(t, 3);
    await world.within(0, client.close());
    await world.within(2, held.release());
    await world.pass(1100);
    assert.deepEqual([world.links.length, world.open.length, world.clientTimer.isOver], [2, 0, true]);
  });

  test("closing waits for the backlog only if there is a connection", async (t) => {
    const { world, client } = await releaseInOutage(t, "down", { leaseMs: HOUR });
    await world.within(0, client.close());

    world.leader.state = "up";
    const second = world.client();
    const held = await world.within(100, second.acquire("k", { leaseMs: HOUR }));
    world.stalledUntil = world.time + 7000;
    await world.within(RELEASE_TIME, held.release());
    const closing = second.close();
    await world.pass(900);
    assert.ok(world.clientTimer.hasRef && world.open.length > 0);
    await world.within(100, closing);
    await world.pass(1100);
    assert.deepEqual([world.open.length, world.clientTimer.isOver], [0, true]);
  });
});

describe("No stampede", () => {
  test("a holder sits out an election on its spare", async (t) => {
    const { world, held, leader } = await holder(t, 3);
    const spare = world.links[1];
    assert.equal(spare.dialledAt - world.links[0].openedAt, 100);
    world.leader = undefined;
    world.cut(leader, "down");
    await world.pass(900);
    world.elect(spare.member);
    await world.pass(10);
    assert.deepEqual(world.links.map(({ member }) => member), [leader, spare.member, leader]);
    assert.ok(spare.requests.length === 1 && held.remainingMs > 29_900);
    await world.pass(5000);
    const later = world.links[3].dialledAt - spare.requests[0].at;
    assert.ok(later >= 1000 && later <= 5001, `the next spare came after ${later} ms`);
  });

  test("a holder tries at once, and then every 1 to 2 s", async (t) => {
    const { world, leader } = await holder(t, 1, { leaseMs: HOUR });
    const brokenAt = world.time;
    world.cut(leader, "down");
    await world.pass(60_000);
    const pauses = gaps(world.links.slice(1));
    assert.ok(world.links[1].dialledAt <= brokenAt + 1);
    assert.ok(pauses.every((pause) => pause >= 1000 && pause <= 2001) && new Set(pauses).size > 10, `${pauses}`);
  });

  test("callers share their tries, whose pause doubles up to 1 s", async (t) => {
    const world = new World(t, 1);
    const client = world.client();
    world.leader.state = "down";
    Array.from({ length: 100 }, (_, i) => client.acquire(`k${i}`));
    await world.pass(10_000);
    gaps(world.links).forEach((pause, i) => {
      const full = i === 0 ? 0 : Math.min(10 * 2 ** i, 1000);
      assert.ok(pause >= full / 2 && pause <= full + 2, `pause ${i} is ${pause} ms`);
    });
  });

  test("a slow handshake is not broken off, and the later dials end when it is through", async (t) => {
    const { world, held, leader } = await holder(t, 1);
    leader.handshakeMs = 9000;
    world.cut(leader);
    await world.pass(9100);
    const [, slow, second] = world.links;
    assert.deepEqual([numbers(world.open), world.links.length], [[1], 3]);
    assert.ok(second.dialledAt - slow.dialledAt >= 5000 && held.remainingMs > 29_000);
  });

  test("a dial ends after 15 s", async (t) => {
    const world = new World(t, 1);
    world.leader.handshakeMs = HOUR;
    world.client().acquire("k");
    await world.pass(16_000);
    assert.equal(world.links[0].closedAt - world.links[0].dialledAt, 15_000);
  });

  test("a redirect to a name that the client was not given leads to the endpoint that it stands for", async (t) => {
    const world = new World(t, 3);
    const client = world.client();
    world.leader = Object.assign(world.members[2], { address: "third:5225" });
    world.hosts.third = [world.leader.ip];
    await world.within(50, client.acquire("k"));
    assert.deepEqual(world.links.map(({ member }) => member), [world.members[0], world.leader]);
  });

  test("the lookup of a leader's name does not hold up the search once a newer leader has been named", async (t) => {
    const { world, client, first } = await holder(t, 3);
    const spare = world.links[1];
    world.lookupMs = HOUR;
    first.say("Molder:5225\n");
    world.elect(spare.member);
    await world.within(10, client.acquire("other"));
    assert.equal(world.lookups.length, 1);
  });

  test("a spare whose secret was refused is not replaced for a minute", async (t) => {
    const { world } = await holder(t, 2);
    world.links[1].say("Eauth_failed\n");
    await world.pass(59_000);
    assert.equal(world.links.length, 2);
    await world.pass(1100);
    assert.equal(world.links.length, 3);
  });
});

describe("Idle is free", () => {
  test("an idle client has no connection and no timer, and remembers the leader", async (t) => {
    const world = new World(t, 3);
    const client = world.client();
    world.leader = world.members[1];
    const held = await world.within(100, client.acquire("k"));
    await world.pass(61_000);
    assert.equal(world.open.length, 3);
    await world.within(10, held.release());
    await world.pass(19_900);
    assert.equal(world.open.length, 3);
    await world.pass(7000);
    assert.deepEqual([world.open.length, world.clientTimer.isOver], [0, true]);
    await world.within(10, client.acquire("k"));
    assert.equal(world.links.at(-1).member, world.leader);
    assert.equal(world.links.length, 5);
  });

  for (const [end, how] of [["released", (_, held) => held.release()], ["not held", (world) => world.forgotten.add("k")]]) {
    test(`a connection that is no longer the current one stays until its grant is ${end}`, async (t) => {
      const { world, client, held, first, leader } = await holder(t, 1);
      leader.answerMs = HOUR;
      await world.pass(7000);
      leader.answerMs = 1;
      await world.pass(2000);
      await world.within(10, client.acquire("other"));
      await world.pass(60_000);
      assert.deepEqual([first.closedAt, world.open.length], [undefined, 2]);
      how(world, held);
      await world.pass(37_000);
      assert.deepEqual(numbers(world.open), [1]);
    });
  }
});

describe("Survives its host", () => {
  test("a dial that finds no memory is repeated", async (t) => {
    const { world, held, leader } = await holder(t, 1);
    world.beforeDial = () => {
      throw new RangeError("Array buffer allocation failed");
    };
    world.cut(leader);
    await world.pass(10_000);
    world.beforeDial = undefined;
    await world.pass(60_000);
    held.check();
  });

  test("a renewal goes ahead of thousands of waiters", async (t) => {
    const { world, client, leader } = await holder(t, 1);
    world.cut(leader);
    await world.pass(10);
    Array.from({ length: 5000 }, () => client.acquire("taken"));
    world.cut(leader, "down");
    await world.pass(100);
    leader.state = "up";
    await world.pass(1000);
    const requests = world.links.at(-1).requests.filter(({ operation }) => operation !== "probe");
    assert.deepEqual([requests[0].operation, requests.length], ["renew", 5001]);
  });
});

describe("Never silent", () => {
  const troubles = {
    "connection refused": (world) => (world.leader.state = "down"),
    "could not connect": (world) => (world.leader.state = "vanished"),
    "no leader": (world) => (world.leader = undefined),
    "lookup has not finished": (world) => (world.lookupMs = HOUR),
  };
  for (const [why, cause] of Object.entries(troubles)) {
    test(`a call logs after 5 s: ${why}`, async (t) => {
      const world = new World(t, 1);
      world.hosts.locks = [world.leader.ip];
      cause(world);
      world.client("locks:5225").acquire("k");
      await world.pass(4990);
      assert.deepEqual(world.logged, []);
      await world.pass(20);
      assert.match(world.logged.join(), new RegExp(why));
    });
  }

  test("a waiter that has to reconnect after a while logs nothing", async (t) => {
    const world = new World(t, 1);
    await addWaiter({ world, client: world.client() });
    await world.pass(6000);
    world.cut(world.leader);
    await world.pass(100);
    assert.deepEqual([world.logged, world.sent("acquire").length], [[], 2]);
  });
});
