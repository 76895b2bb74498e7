// Separate servers must not pass for a cluster. All times here are simulated.
const assert = require("node:assert/strict");
const { test } = require("node:test");
const { DIAL_HEAD_START } = require("../dist/timers.js");
const { World } = require("./simulation.js");

const REFUSAL = { name: "UnavailableError", message: /^192\.0\.2\.\d:5225 is a standalone server, and 192\.0\.2\.\d:5225 is another server/ };

/** Each server decides requests by itself. One without a store's ID is a member. */
function greet(world, ...stores) {
  world.isBalanced = true;
  stores.forEach((store, i) => (world.members[i].greeting = `sha256 nonce.ijs${store ? `a${store}` : ""}m60000.d.q\n`));
  return world;
}

const pair = (world, client, limit = 20) => world.within(limit, client.withLock("k", () => {}));

for (const stores of [[1, 2], [1, undefined], ["18446744073709551615", "18446744073709551614"]]) {
  test(`the stores ${stores.map(String).join(" and ")} get no acquire of any kind, but renewals and releases`, async (t) => {
    const world = greet(new World(t, 2), ...stores);
    const client = world.client();
    await assert.rejects(pair(world, client), REFUSAL);
    await assert.rejects(world.within(5, client.tryAcquire(["a", "b"], { take: 1 })), REFUSAL);
    await assert.rejects(world.within(5, client.acquireAs("job", "k", { leaseMs: 1000 })), REFUSAL);
    await world.within(5, client.renew("k", 7n, 1000));
    await world.within(5, client.release("k", 7n));
    world.cut(world.members[1], "down");
    await assert.rejects(pair(world, client), REFUSAL);
    assert.deepEqual(world.sent("acquire"), []);
  });
}

test("the first lookup of the other server's name is awaited", async (t) => {
  const world = Object.assign(greet(new World(t, 2), 1, 2), { hosts: { other: ["192.0.2.2"] }, lookupMs: 150 });
  await assert.rejects(pair(world, world.client(["192.0.2.1:5225", "other:5225"]), DIAL_HEAD_START), REFUSAL);
});

test("one server under two addresses is served, also after it has got a new store or has become a member", async (t) => {
  const world = new World(t, 2);
  const client = world.client();
  for (const store of [1, 2, undefined, 3]) {
    greet(world, store, store).members.forEach((member) => world.cut(member));
    await pair(world, client, 100);
    await world.pass(200);
  }
});

test("a server with many addresses is left with two connections", async (t) => {
  const world = greet(new World(t, 4), 1, 1, 1, 1);
  await world.within(20, world.client().acquire("k"));
  await world.pass(120_000);
  assert.equal(world.open.length, 2);
});

test("a standalone server that becomes a member is served while the others join", async (t) => {
  const world = greet(new World(t, 3), 1);
  world.members.slice(1).forEach((member) => (member.state = "down"));
  const client = world.client();
  const held = await world.within(20, client.acquire("held"));
  greet(world, undefined).members.forEach((member) => world.cut(member));
  await world.pass(60_000);
  await pair(world, client);
  held.check();
});

for (const [state, firstTakes] of [["down", 20], ["vanished", DIAL_HEAD_START + 20]]) {
  test(`an address that is ${state} delays only the first acquire, until a server appears there`, async (t) => {
    const world = greet(new World(t, 2), 1, 2);
    world.members[1].state = state;
    const client = world.client();
    const held = await world.within(firstTakes, client.acquire("held"));
    await pair(world, client, 2);
    world.members[1].state = "up";
    await world.pass(60_000);
    await assert.rejects(pair(world, client), REFUSAL);
    await world.within(5, held.release());
  });
}

test("a client does not move from a dead server to another", async (t) => {
  const world = greet(new World(t, 2), 1, 2);
  world.members[1].state = "down";
  const client = world.client();
  await pair(world, client);
  world.members[1].state = "up";
  world.cut(world.members[0], "down");
  await assert.rejects(pair(world, client, 1000), REFUSAL);
});

test("the client of a cluster, or of one address, dials nothing more", async (t) => {
  const world = greet(new World(t, 3), undefined, undefined, 1);
  await pair(world, world.client());
  await pair(world, world.client(world.members[2].address));
  assert.equal(world.links.length, 2);
});
