// One name stands for all members. All times here are simulated.
const assert = require("node:assert/strict");
const { test } = require("node:test");
const { World } = require("./simulation.js");

const [A, B] = ["192.0.2.1", "192.0.2.2"];

/** Returns a world in which a client of the name with these addresses waits at A. */
async function waitBehindName(t, ips) {
  const world = new World(t, 2);
  world.members.push({ ip: "::1", state: "down" });
  world.hosts = { locks: ips, a: [A, "::1"], b: [B], all: [A, B] };
  world.client("locks:5225").acquire("taken");
  await world.pass(200);
  return world;
}

for (const name of ["a", "b", "all", "locks", "unknown"]) {
  test(`a waiter stays with a slow leader, although ${name} is announced`, async (t) => {
    const world = await waitBehindName(t, [A, B]);
    world.leader.answerMs = 1000;
    world.links[1].say(`L${name}:5225\n`);
    await world.pass(10_000);
    assert.deepEqual([world.links[0].closedAt, world.sent("acquire").length], [undefined, 1]);
  });
}

test("a name with an IPv4 and an IPv6 address stands for one machine, which needs no spare and no probe", async (t) => {
  const world = await waitBehindName(t, [A, "::1"]);
  await world.pass(2000); // for the probe that follows every silent acquire
  const sentBefore = world.requests.length;
  world.elect(world.leader, "locks:5225");
  await world.pass(10_000);
  assert.deepEqual([world.links.length, world.requests.length], [1, sentBefore]);
});
