// A change of leader needs no handshake. All times here are simulated.
const assert = require("node:assert/strict");
const { describe, test } = require("node:test");
const { holder, World } = require("./simulation.js");

const HOUR = 3_600_000;

/** Like `holder`, but with a spare to each of the two followers. */
async function holderWithSpares(t) {
  const scene = await holder(t, 3, { leaseMs: HOUR });
  await scene.world.pass(61_000);
  assert.deepEqual([scene.world.links.length, new Set(scene.world.open.map(({ member }) => member)).size], [3, 3]);
  return { ...scene, spares: scene.world.links.slice(1) };
}

function loseLeader(world) {
  world.cut(world.leader, "down");
  world.leader = undefined;
  world.relayRefusal = "the follower does not reach the leader either";
}

function operations(link) {
  return link.requests.map(({ operation }) => operation);
}

function isOpen({ closedAt }) {
  return closedAt === undefined;
}

describe("Which spares are kept", () => {
  test("each member gets one, and the further one comes late", async (t) => {
    const { world, spares } = await holderWithSpares(t);
    const delay = spares[1].dialledAt - spares[0].openedAt;
    assert.ok(delay >= 5000 && delay <= 60_010, `the further spare came after ${delay} ms`);
    await world.pass(300_000);
    assert.deepEqual([world.links.length, world.open.length, spares.map(operations)], [3, 3, [["probe"], []]]);
  });

  test("a client that is no longer in use dials no further one, and lets the process exit", async (t) => {
    const { world, held } = await holder(t, 3);
    await world.within(10, held.release());
    await world.pass(28_000, () => world.clientTimer.hasRef);
    assert.deepEqual([world.links.length, world.sent("probe"), world.open, world.clientTimer.isOver], [2, [], [], true]);
  });

  for (const [lost, least, most] of [[1, 5000, 60_010], [2, 1000, 5010]]) {
    test(`after the loss of ${lost} of 2, the next comes within ${least} to ${most} ms`, async (t) => {
      const { world, spares } = await holderWithSpares(t);
      const lostAt = world.time;
      spares.slice(0, lost).forEach((spare) => spare.cut());
      await world.pass(66_000);
      const delay = world.links[3].dialledAt - lostAt;
      assert.ok(delay >= least && delay <= most, `it came after ${delay} ms`);
      assert.equal(world.open.length, 3);
    });
  }

  test("a balancer with several addresses gets one", async (t) => {
    const { world } = await holder(t, 3);
    world.isBalanced = true;
    await world.pass(300_000);
    assert.deepEqual([world.links.length, world.sent("probe").length], [2, 1]);
  });

  test("an open probe does not keep the process alive or the client from being idle", async (t) => {
    const { world, held } = await holder(t, 3);
    world.links[1].member.answerMs = HOUR;
    await world.pass(61_000);
    await world.within(10, held.release());
    await world.pass(28_000, () => world.clientTimer.hasRef);
    assert.deepEqual([world.sent("probe").length, world.open, world.clientTimer.isOver], [1, [], true]);
  });
});

describe("An election", () => {
  for (const [winner, refusal] of [[0, "no leader"], [1, "no leader"], [0, "a redirect"], [1, "a redirect"]]) {
    test(`a holder and a caller keep the spares after ${refusal}, and spare ${winner} wins`, async (t) => {
      const { world, client, held, leader, spares } = await holderWithSpares(t);
      loseLeader(world);
      world.leader = refusal === "a redirect" ? leader : undefined;
      const other = client.acquire("other");
      await world.pass(4000);
      assert.deepEqual(new Set(spares.flatMap(operations)), new Set(refusal === "a redirect" ? ["probe", "relay"] : ["probe"]));
      await world.pass(1000, () => world.requests.at(-1).at < world.time - 1); // until no refusal is on its way
      world.elect(spares[winner].member);
      await world.within(10, other);
      assert.ok(held.remainingMs > HOUR * 0.997);
      assert.ok(spares.every(isOpen) && world.links.slice(3).every(({ member }) => member === leader));
    });
  }

  for (const [event, change] of Object.entries({
    "dies": loseLeader,
    "hands over": (world) => world.elect(world.links[1].member),
  })) {
    /** Returns a client without a lock, whose leader has gone a moment ago and 5 s after the latest call. */
    async function betweenTwoCalls(t) {
      const { world, client, held, spares } = await holderWithSpares(t);
      await world.within(10, held.release());
      const call = async () => world.within(100, (await world.within(100, client.acquire("k"))).release());
      for (let i = 0; i < 8; i++) {
        await call();
        await world.pass(5000);
      }
      change(world);
      return { world, spares, call };
    }

    // Only the leader's connection shows that the client is in use.
    test(`the spares outlast a leader that ${event} between two calls`, async (t) => {
      const { world, spares, call } = await betweenTwoCalls(t);
      await world.pass(14_000);
      world.elect(spares[0].member);
      await call();
      assert.deepEqual([world.links.length, spares.map(isOpen)], [3, [true, true]]);
    });

    test(`a leader that ${event} keeps neither an idle client connected nor the process alive`, async (t) => {
      const { world } = await betweenTwoCalls(t);
      await world.pass(15_100, () => world.clientTimer.hasRef);
      assert.deepEqual([world.links.length, world.open, world.clientTimer.isOver], [3, [], true]);
    });
  }

  test("an announced leader gets the requests without a probe", async (t) => {
    const { world, spares } = await holderWithSpares(t);
    loseLeader(world);
    await world.pass(100);
    world.elect(spares[1].member);
    await world.pass(10);
    assert.deepEqual(operations(spares[1]), ["renew"]);
  });

  test("a probe finds a leader whose address the client does not know", async (t) => {
    const { world, client, spares } = await holderWithSpares(t);
    loseLeader(world);
    world.leader = Object.assign(spares[1].member, { address: "198.51.100.1:1" });
    await world.within(100, client.acquire("other"));
    assert.deepEqual(operations(spares[1]), ["probe", "renew", "acquire"]);
  });

  // Otherwise a dial to a follower could outrun each further probe as well.
  test("a spare that has answered its probe while a follower had the requests gets no second probe", async (t) => {
    const { world, client, leader, spares } = await holderWithSpares(t);
    world.members.forEach((member) => (member.answerMs = 900));
    leader.handshakeMs = 600;
    world.leader = Object.assign(spares[1].member, { address: "198.51.100.1:1" });
    world.cut(leader);
    await world.within(4000, client.acquire("other"));
    assert.deepEqual(operations(world.links[3]), ["renew", "acquire"]);
    assert.deepEqual(operations(spares[1]), ["probe", "renew", "acquire"]);
  });

  test("a caller learns that there is no leader", async (t) => {
    const { world, client } = await holderWithSpares(t);
    loseLeader(world);
    await assert.rejects(world.within(6100, client.tryAcquire("other")), /the cluster has no leader/);
  });

  test("a silent spare is like a slow dial", async (t) => {
    const { world, client, spares: [other, spare] } = await holderWithSpares(t);
    loseLeader(world);
    world.cut(other.member, "down"); // its redirect would make the client use the spare without a probe
    world.leader = spare.member;
    spare.silent = true;
    await world.within(4000, client.acquire("other"));
    const beside = world.links.slice(3).filter(({ member }) => member === spare.member);
    assert.deepEqual([operations(spare), isOpen(spare), beside.length], [["probe"], true, 1]);
    assert.ok(beside[0].dialledAt >= spare.requests[0].at + 2000);
  });

  test("a spare that has carried a request is closed by a refusal", async (t) => {
    const { world, spares } = await holderWithSpares(t);
    loseLeader(world);
    await world.pass(100);
    spares[1].say(`L${spares[1].member.address}\n`);
    await world.pass(10);
    assert.deepEqual([operations(spares[1]), spares.map(isOpen)], [["renew"], [true, false]]);
  });

  test("spares that keep naming a stranger are dialled anew", async (t) => {
    const { world, client, spares } = await holderWithSpares(t);
    loseLeader(world);
    world.leader = { address: "198.51.100.1:1" };
    client.acquire("other");
    await world.pass(1900);
    assert.deepEqual(spares.map(isOpen), [true, true]);
    await world.pass(1200);
    assert.deepEqual(spares.map(isOpen), [false, false]);
  });

  for (const size of [1, 3]) {
    test(`a balancer is dialled anew although each of its addresses has a spare (${size})`, async (t) => {
      const world = new World(t, size);
      const client = world.client();
      const impatient = new AbortController();
      world.leader = undefined;
      world.members.forEach((member) => (member.handshakeMs = 1000));
      client.acquire("k", { signal: impatient.signal }).catch(() => {});
      await world.pass(700);
      impatient.abort(); // so the dials open when nobody needs them
      await world.pass(1000);
      assert.equal(world.open.length, size);
      client.acquire("k");
      await world.pass(500);
      assert.ok(world.links.length > size);
    });
  }
});

describe("Without a spare, and with a handshake that waits behind those of a fleet", () => {
  async function loseLeaderAtOnce(t, handshakeMs) {
    const world = new World(t, 3);
    const client = world.client();
    const held = await world.within(50, client.acquire("k"));
    loseLeader(world);
    world.leader = Object.assign(world.members[2], { handshakeMs });
    const dials = (member) => world.links.filter((link) => link.member === world.members[member]).length;
    return { world, client, held, dials };
  }

  test("a holder dials nobody else", async (t) => {
    const { world, held, dials } = await loseLeaderAtOnce(t, 7000);
    await world.pass(7000);
    assert.deepEqual([dials(1), dials(2)], [1, 1]);
    await world.pass(60_000);
    assert.equal(held.signal.aborted, false);
  });

  test("a holder moves on if it never ends", async (t) => {
    const { world, held } = await loseLeaderAtOnce(t, HOUR);
    await world.pass(20_000);
    world.leader = world.members[1];
    await world.pass(60_000);
    assert.equal(held.signal.aborted, false);
  });

  test("a caller keeps the connection to a follower", async (t) => {
    const { world, client, dials } = await loseLeaderAtOnce(t, 5500);
    await world.within(6000, client.acquire("other"));
    assert.equal(dials(1), 2);
  });
});
