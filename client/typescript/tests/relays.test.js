// A client that does not reach the leader is served through a follower. All times here are simulated.
const assert = require("node:assert/strict");
const { describe, test } = require("node:test");
const {
  ANSWER_TIME, BACKOFF_MAX, DIAL_HEAD_START, DIAL_LIMIT, FURTHER_SPARE_DELAY_MAX, RELAY_AFTER, RELAY_CHECK_MAX, SECOND_DIAL_TIME,
} = require("../dist/timers.js");
const { World } = require("./simulation.js");

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const ALL_CONNECTED = FURTHER_SPARE_DELAY_MAX + 1000;
/** The client looks at its relays once a second, and may need one look to probe and another to close. */
const TIDY_TIME = 3000;
const BACK_TO_DIRECT = DIAL_LIMIT + FURTHER_SPARE_DELAY_MAX + TIDY_TIME;
/** The search begins 1 ms after the call, and a dial takes 2 ms. So this is when the first one begins that opens in time for a relay. */
const FIRST_DIAL_TO_ASK = RELAY_AFTER - 1;
const BALANCER = "192.0.2.9:5225";

/** Three members. The first leads. */
class RelayingWorld extends World {
  /** The members at which the next connections to the balancer arrive. The last one stays. */
  balanced = [];

  constructor(t) {
    super(t, 3);
  }

  memberAt(ip) {
    return super.memberAt(ip) ?? this.members[this.balanced.length > 1 ? this.balanced.shift() : this.balanced[0]];
  }

  clientOf(...positions) {
    return this.client(positions.map((position) => this.members[position].address));
  }

  get relays() {
    return this.open.filter(({ relayedTo }) => relayedTo);
  }

  /** Also ends the relays to the former leader. */
  elect(leader) {
    this.leader = leader;
    this.relays.forEach((link) => link.cut());
    super.elect(leader);
  }

  async hold(client) {
    return this.within(2000, client.acquire("k", { leaseMs: 15_000 }));
  }

  async tryFreeKey(client, limit = 5) {
    const held = await this.within(limit, client.tryAcquire("free"));
    await this.within(5, held.release());
  }

  failure(client) {
    return this.within(7000, client.tryAcquire("free").then(assert.fail, (error) => error));
  }
}

/** Returns a holder whose packets to the leader have been dropped for three minutes. */
async function relayedHolder(t, age = 1000) {
  const world = new RelayingWorld(t);
  const client = world.client();
  const held = await world.hold(client);
  await world.pass(age);
  world.leader.state = "vanished";
  await world.pass(3 * MINUTE);
  assert.deepEqual([world.relays.length, held.signal.aborted], [1, false]);
  return { world, client, held, relay: world.relays[0] };
}

describe("Asking for a relay", () => {
  test("after a late answer, a follower is asked although none has named the leader", async (t) => {
    const world = new RelayingWorld(t);
    world.members.forEach((member) => Object.assign(member, { connectMs: 60, handshakeMs: 60, answerMs: 60 }));
    const held = await world.within(2000, world.client().acquire("k", { leaseMs: 15_000 }));
    await world.pass(1000);
    const [direct, spare] = world.open;
    const other = world.members.find((member) => ![direct.member, spare.member].includes(member));
    direct.deaf = spare.deaf = true;
    direct.member.connectMs = spare.member.connectMs = HOUR;
    other.connectMs = RELAY_AFTER;
    await world.pass(MINUTE);
    assert.equal(world.requests.find(({ link }) => link.member === other).operation, "relay");
    held.check();
  });

  test("one address of a follower serves while the leader moves", async (t) => {
    const world = new RelayingWorld(t);
    const client = world.clientOf(1);
    const beganAt = world.time;
    await world.tryFreeKey(client, 1500);
    assert.deepEqual(world.sent("relay").map(({ at, wantsReserve }) => [at >= beganAt + RELAY_AFTER, wantsReserve]), [[true, false]]);
    const held = await world.hold(client);
    for (const leader of [2, 0, 1, 2]) {
      world.elect(world.members[leader]);
      await world.pass(MINUTE);
      assert.deepEqual([world.relays.length, held.signal.aborted], [leader === 1 ? 0 : 1, false]);
    }
    assert.ok(world.sent("relay").at(-1).wantsReserve);
  });

  for (const state of ["vanished", "down"]) {
    test(`a caller for which the leader is ${state} is served although a follower is frozen`, async (t) => {
      const world = new RelayingWorld(t);
      world.leader.state = state;
      world.members[1].handshakeMs = HOUR;
      await world.tryFreeKey(world.client(), 2000);
    });
  }

  for (const age of [1000, ALL_CONNECTED]) {
    test(`a holder that knows only the followers keeps its lock when the relaying one freezes after ${age} ms`, async (t) => {
      const world = new RelayingWorld(t);
      const held = await world.hold(world.clientOf(1, 2));
      await world.pass(age);
      const [{ member }] = world.relays;
      member.handshakeMs = HOUR;
      world.open.filter((link) => link.member === member).forEach((link) => (link.silent = true));
      await world.pass(MINUTE);
      assert.equal(held.signal.aborted, false);
    });
  }

  test("a caller does not wait for the keep-alive of a spare that the search passes over", async (t) => {
    const world = new RelayingWorld(t);
    const client = world.clientOf(0, 1);
    await world.hold(client);
    await world.pass(1000);
    world.leader.state = "vanished";
    await world.tryFreeKey(client, 6000);
  });

  test("a holder gives a dial to the named leader only a short head start", async (t) => {
    const world = new RelayingWorld(t);
    await world.within(100, world.client().acquire("k", { leaseMs: HOUR }));
    await world.pass(ALL_CONNECTED);
    world.cut(world.leader, "vanished");
    const earlier = world.requests.length;
    await world.pass(MINUTE, () => world.relays.length > 0);
    const [redirected, asked] = world.requests.slice(earlier);
    assert.deepEqual([redirected.operation, asked.operation], ["probe", "relay"]);
    assert.ok(asked.at - redirected.at < RELAY_AFTER + 10, `it has asked after ${asked.at - redirected.at} ms`);
  });

  for (const [name, change] of Object.entries({
    "full": { greeting: "too_many_connections\n" },
    "slow to greet": { handshakeMs: HOUR },
    "slow to admit": { greeting: "sha256 nonce.ijsrf.d.q\n" },
  })) {
    for (const address of ["192.0.2.1:5225", "198.51.100.1:1"]) {
      test(`a leader at ${address} that is ${name} gets no relayed clients`, async (t) => {
        const world = new RelayingWorld(t);
        const client = world.client();
        Object.assign(world.leader, change, { address });
        assert.equal((await world.failure(client)).name, "UnavailableError");
        assert.deepEqual(world.sent("relay"), []);
      });
    }
  }

  // The second dial to a distant leader takes a while to connect, which is no sign of a cut.
  for (const roundTrip of [300, 1000]) {
    test(`a leader that is slow and a round trip of ${roundTrip} ms away gets no relayed clients`, async (t) => {
      const world = new RelayingWorld(t);
      world.members.forEach((member) => (member.connectMs = member.handshakeMs = roundTrip));
      world.leader.handshakeMs += 8000;
      await world.within(15_000, world.clientOf(1, 0, 2).acquire("free"));
      assert.equal(world.sent("relay").length, 0);
    });
  }

  // The first dial to the leader loses its SYNs, and connects just before a cut.
  test("a dial that was slow to connect delays no relay", async (t) => {
    const world = new RelayingWorld(t);
    const [leader, follower] = world.members;
    [leader.connectMs, follower.state] = [3000, "down"];
    const call = world.clientOf(0, 1).acquire("free");
    await world.pass(10);
    leader.state = "vanished";
    await world.pass(leader.connectMs);
    follower.state = "up";
    // In one round the follower names the leader. In the next it is asked for a relay, after the head start of a dial to the leader.
    await world.within(2 * BACKOFF_MAX + DIAL_HEAD_START + 10, call);
    assert.equal(world.relays.length, 1);
  });

  // The leader's port drops large packets, such as a TLS hello. Or a cut has begun just after the first dial had connected.
  for (const [name, state, limit] of [
    ["every handshake", "up", DIAL_LIMIT],
    ["the first handshake, and then every dial", "vanished", SECOND_DIAL_TIME],
  ]) {
    test(`a leader is reached through a relay if ${name} hangs`, async (t) => {
      const world = new RelayingWorld(t);
      world.leader.handshakeMs = HOUR;
      world.after(10, () => (world.leader.state = state));
      await world.within(limit + 2500, world.client().acquire("free"));
      assert.equal(world.relays.length, 1);
    });
  }

  for (const [name, change] of Object.entries({
    "has opened": { handshakeMs: 1 },
    "has failed to connect": { state: "vanished" },
    "has failed early": { handshakeMs: 1, greeting: "not a greeting\n" },
  })) {
    test(`a slow leader is spared again once a dial to it ${name}`, async (t) => {
      const world = new RelayingWorld(t);
      const { leader } = world;
      world.relayRefusal = "it is Monday";
      leader.handshakeMs = HOUR;
      world.client().acquire("taken");
      await world.pass(MINUTE, () => world.sent("relay").length > 0);
      Object.assign(leader, change);
      await world.pass(MINUTE);
      const dials = world.links.length;
      Object.assign(leader, { state: "up", handshakeMs: HOUR });
      world.open.filter((link) => link.member === leader && link.openedAt).forEach((link) => link.cut());
      await world.pass(MINUTE, () => world.links.slice(dials).some((link) => link.member === leader && !link.isConnecting));
      const asked = world.sent("relay").length;
      await world.pass(10_000);
      assert.ok(asked > 0);
      assert.equal(world.sent("relay").length, asked);
    });
  }

  test("a balancer is dialled anew if the request for a relay has gone to an isolated member", async (t) => {
    const world = new RelayingWorld(t);
    world.balanced = [1];
    world.members[2].state = "isolated";
    world.after(FIRST_DIAL_TO_ASK, () => (world.balanced = [2, 0]));
    await world.tryFreeKey(world.client(BALANCER), 5000);
    assert.equal(world.sent("relay")[0].link.member, world.members[2]);
  });

  test("a server that offers no relay is not asked", async (t) => {
    const world = new World(t, 3);
    world.members.forEach((member) => (member.greeting = "sha256 nonce.ijs.d.q\n"));
    world.leader.state = "vanished";
    await assert.rejects(world.within(7000, world.client().tryAcquire("free")), { name: "UnavailableError" });
    assert.deepEqual(world.sent("relay"), []);
  });

  test("a healthy client neither asks nor dials in a change of leader", async (t) => {
    const world = new RelayingWorld(t);
    const client = world.client();
    await world.hold(client);
    for (const leader of [1, 2, 0]) {
      await world.pass(ALL_CONNECTED);
      const dials = world.links.length;
      world.elect(world.members[leader]);
      await world.tryFreeKey(client);
      assert.equal(world.links.length, dials);
    }
    assert.deepEqual(world.sent("relay"), []);
  });

  for (const given of [[0, 1, 2], [1, 2], [1]]) {
    test(`the error says once why a relay was refused, with the members ${given}`, async (t) => {
      const world = new RelayingWorld(t);
      world.relayRefusal = "it is Monday";
      world.leader.state = "vanished";
      const { name, message } = await world.failure(world.clientOf(...given));
      assert.equal(name, "UnavailableError");
      assert.equal(message.split("a relay was refused: it is Monday").length, 2, message);
      assert.equal(message.includes(`${world.leader.address}: could not connect`), given.includes(0), message);
    });
  }

  test("a caller learns that the leader refuses the secret, although only the request for a relay went there", async (t) => {
    const world = new RelayingWorld(t);
    world.balanced = [1];
    world.leader.state = "refusing";
    world.after(FIRST_DIAL_TO_ASK, () => (world.balanced = [0]));
    assert.equal((await world.failure(world.client(BALANCER))).name, "AuthenticationError");
    assert.equal(world.requests.at(-1).operation, "relay");
  });

  test("a relay whose probe is refused is closed", async (t) => {
    const world = new RelayingWorld(t);
    world.leader.state = "vanished";
    world.client().acquire("k");
    await world.pass(2000, () => world.relays.length > 0);
    const [relay] = world.relays;
    relay.say(`Y${world.leader.address}\nEno_leader\n`);
    assert.equal(relay.closedAt, world.time);
  });

  for (const refusal of ["", " it is Monday"]) {
    test(`a reply about a relay that nobody asked for is a protocol error${refusal && ", also a refusal"}`, async (t) => {
      const world = new RelayingWorld(t);
      const call = world.client().acquire("taken");
      await world.pass(10);
      world.links[0].say(`Y${world.leader.address}${refusal}\n`);
      assert.equal(world.links[0].closedAt, world.time);
      await assert.rejects(world.within(0, call), { name: "ProtocolError" });
    });
  }
});

describe("A relay that falls silent", () => {
  for (const given of [[0, 1, 2], [1, 0, 2], [1, 2, 0], [1, 2]]) {
    for (const age of [0, 3 * MINUTE]) {
      test(`is replaced at once after ${age} ms, with the members ${given}`, async (t) => {
        const world = new RelayingWorld(t);
        world.leader.state = "vanished";
        const held = await world.hold(world.clientOf(...given));
        await world.pass(age);
        const [silent] = world.relays;
        silent.member.state = "vanished";
        const sentBefore = silent.requests.length;
        await world.pass(MINUTE, () => world.sent("renew").some(({ link }) => link !== silent && link.relayedTo));
        const took = world.time - silent.requests[sentBefore].at - ANSWER_TIME;
        assert.ok(took < 20, `the renewal was repeated ${took} ms after it was late`);
        await world.pass(MINUTE);
        held.check();
      });
    }
  }

  test("is replaced without a pause if the first follower that is tried is down", async (t) => {
    const world = new RelayingWorld(t);
    await world.hold(world.clientOf(1, 2));
    const [silent] = world.relays;
    silent.silent = true;
    world.cut(world.members.slice(1).find((member) => member !== silent.member), "down");
    await world.pass(MINUTE, () => world.relays.length > 1);
    assert.ok(world.time - world.sent("renew")[0].at < ANSWER_TIME + 20);
  });

  test("is left by a waiter when the same leader is elected again", async (t) => {
    const world = new RelayingWorld(t);
    world.leader.state = "vanished";
    world.client().acquire("taken");
    await world.pass(3 * MINUTE);
    const [silent] = world.relays;
    await world.pass(MINUTE, () => silent.receiver.heardAt === world.time); // so that no keep-alive is missed for a long time
    silent.member.state = "vanished";
    world.open.find((link) => link.openedAt && link !== silent).say(`L${world.leader.address}\n`);
    await world.pass(ANSWER_TIME + 600);
    assert.deepEqual(world.sent("acquire").slice(-2).map(({ link }) => link), [silent, ...world.relays]);
    assert.equal(world.relays.length, 1);
  });

  test("does not make the next search ask any sooner", async (t) => {
    const world = new RelayingWorld(t);
    const client = world.clientOf(1);
    await world.hold(client);
    world.relays[0].silent = true;
    await world.tryFreeKey(client, 5000);
    const cutAt = world.time;
    world.relays.forEach((link) => link.cut());
    await world.tryFreeKey(client, 5000);
    assert.ok(world.sent("relay").find(({ at }) => at > cutAt).at >= cutAt + RELAY_AFTER);
  });
});

describe("Going back to a direct connection", () => {
  for (const age of [1000, ALL_CONNECTED]) {
    test(`a holder that is cut from the leader after ${age} ms is relayed until the repair`, async (t) => {
      const { world, client, held } = await relayedHolder(t, age);
      await world.tryFreeKey(client);
      world.leader.state = "up";
      await world.pass(BACK_TO_DIRECT);
      assert.deepEqual([world.relays.length, held.signal.aborted], [0, false]);
      await world.tryFreeKey(client);
    });
  }

  test("a client that makes only short calls goes back too", async (t) => {
    const world = new RelayingWorld(t);
    const client = world.client();
    world.leader.state = "down";
    await world.tryFreeKey(client, 2000);
    world.leader.state = "up";
    for (const end = world.time + 2 * BACK_TO_DIRECT; world.time < end; await world.pass(5000)) {
      await world.tryFreeKey(client);
    }
    assert.equal(world.relays.length, 0);
  });

  test("a relay ends if a spare that has refused a probe leads", async (t) => {
    const { world, relay } = await relayedHolder(t);
    world.leader = relay.relayedTo = world.members.slice(1).find((member) => member !== relay.member);
    await world.pass(RELAY_CHECK_MAX + TIDY_TIME);
    assert.equal(world.relays.length, 0);
  });

  test("a client that is relayed just after an election probes its spares anew", async (t) => {
    const world = new RelayingWorld(t);
    const client = world.client();
    await world.hold(client);
    await world.pass(ALL_CONNECTED);
    world.relayRefusal = "the leader is down";
    world.cut(world.leader, "down");
    await world.pass(5000, () => world.sent("relay").length > 0);
    world.relayRefusal = "";
    world.leader = world.sent("relay")[0].link.member;
    await world.pass(5000, () => world.relays.length > 0);
    assert.equal(world.relays.length, 1);
    await world.pass(TIDY_TIME);
    assert.equal(world.relays.length, 0);
  });

  test("a relay ends when a balancer picks the leader", async (t) => {
    const world = new RelayingWorld(t);
    world.balanced = [1];
    await world.hold(world.client(BALANCER));
    await world.pass(10 * RELAY_CHECK_MAX, () => world.open.length > 2);
    assert.deepEqual([world.relays.length, world.open.length <= 2], [1, true]);
    await world.pass(TIDY_TIME);
    world.balanced = [2, 0];
    await world.pass(2 * RELAY_CHECK_MAX + 2 * TIDY_TIME);
    assert.equal(world.relays.length, 0);
  });

  test("a waiter keeps its relay when the client finds the leader", async (t) => {
    const world = new RelayingWorld(t);
    const client = world.client();
    const impatient = new AbortController();
    world.leader.state = "vanished";
    client.acquire("taken", { signal: impatient.signal }).catch(() => {});
    await world.pass(MINUTE);
    world.leader.state = "up";
    await world.pass(5 * MINUTE);
    await world.tryFreeKey(client);
    assert.equal(world.requests.at(-1).link.member, world.leader);
    assert.deepEqual(world.sent("acquire").filter(({ key, link }) => key === "taken" && link.relayedTo).map(({ link }) => link), world.relays);
    assert.equal(world.relays.length, 1);
    impatient.abort();
    await world.pass(TIDY_TIME);
    assert.equal(world.relays.length, 0);
  });

  test("an announcement is compared with the relay's leader", async (t) => {
    const { world, client, relay } = await relayedHolder(t);
    const spare = world.open.find((link) => link.openedAt && link !== relay);
    const sentBefore = relay.requests.length; // it may have had a probe as a spare
    const probes = () => relay.requests.slice(sentBefore).filter(({ operation }) => operation === "probe").length;
    spare.say(`L${world.leader.address}\n`);
    await world.tryFreeKey(client);
    assert.equal(probes(), 0);
    spare.say(`L${relay.member.address}\n`);
    assert.equal(probes(), 1);
  });
});
