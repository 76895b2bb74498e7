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
  test("a client that is no longer in use dials no further one, and lets the process exit", async (t) => {
    const { world, held } = await holder(t, 3);
    await world.within(10, held.release());
    await world.pass(28_000, () => world.clientTimer.hasRef);
    assert.deepEqual([world.links.length, world.sent("probe"), world.open, world.clientTimer.isOver], [2, [], [], true]);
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
  for (const [event, change] of Object.entries({
    "dies": loseLeader,
    "hands over": (world) => world.elect(world.links[1].member),
  })) {
    test(`a leader that ${event} keeps neither an idle client connected nor the process alive`, async (t) => {
      const { world, held } = await holderWithSpares(t);
      await world.within(10, held.release());
      await world.pass(5000);
      change(world);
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

  test("a spare that has carried a request is closed by a refusal", async (t) => {
    const { world, spares } = await holderWithSpares(t);
    loseLeader(world);
    await world.pass(100);
    spares[1].say(`L${spares[1].member.address}\n`);
    await world.pass(10);
    assert.deepEqual([operations(spares[1]), spares.map(isOpen)], [["renew"], [true, false]]);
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
