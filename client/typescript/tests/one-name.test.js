// One name stands for all members. Each member here is a relay to one server, on a loopback address of its own.
const assert = require("node:assert/strict");
const dns = require("node:dns/promises");
const { once } = require("node:events");
const { connect, createServer } = require("node:net");
const { test } = require("node:test");
const { setTimeout: sleep } = require("node:timers/promises");
const { Client } = require("ticketlock");
const clock = require("../dist/clock.js");
const { MIN_ANSWER_TIME } = require("../dist/limits.js");
const { start, until } = require("./helpers.js");

const HOUR = 3_600_000;
const [A, B, GONE] = ["127.0.0.1", "127.0.0.2", "127.0.0.3"];
const limit = { timeout: 20_000 };

/** Starts a member. Its `links` are the connections whose client has answered the challenge. */
async function startMember(t, server, ip, port) {
  const links = [];
  const listener = createServer((near) => {
    const far = connect(server.address.split(":")[1], "127.0.0.1");
    near.on("error", () => {}).on("close", () => far.destroy());
    far.on("error", () => {}).on("close", () => near.destroy());
    near.pipe(far).pipe(near);
    near.once("data", () => links.push({ near, far }));
  });
  await once(listener.listen(port, ip), "listening");
  t.after(() => listener.close());
  return { links, port: listener.address().port };
}

/** Returns two members, and the table of names. A client of the name with these addresses holds a lock at `a`. */
async function holdBehindName(t, ips) {
  const { server } = await start(t);
  const a = await startMember(t, server, A, 0);
  const b = await startMember(t, server, B, a.port);
  const gone = createServer((socket) => socket.destroy());
  await once(gone.listen(a.port, GONE), "listening");
  t.after(() => gone.close());
  const hosts = { "locks.test": ips, "a.test": [A, "::1"], "b.test": [B], "all.test": [A, B] };
  t.mock.method(dns, "lookup", async (host) => hosts[host].map((address) => ({ address })));
  const client = new Client(`locks.test:${a.port}`, { logger: { warn() {} } });
  t.after(() => client.close());
  await client.acquire("k", { leaseMs: HOUR });
  return { a, b, hosts };
}

for (const [change, before] of [["is added to the name", [A]], ["replaces another", [A, GONE]]]) {
  test(`the second connection finds a member that ${change}`, limit, async (t) => {
    const { b, hosts } = await holdBehindName(t, before);
    hosts["locks.test"] = [A, B];
    const { now } = clock;
    t.mock.method(clock, "now", () => now() + 60_000);
    await until(() => b.links.length > 0 || t.signal.aborted);
  });
}

test("a slow leader is left only if another one is announced", limit, async (t) => {
  const { a, b } = await holdBehindName(t, [A, B]);
  await until(() => b.links.length > 0);
  const [{ near, far }] = a.links;
  far.unpipe(near);
  b.links[0].near.write(`La.test:${a.port}\n`);
  await sleep(3 * MIN_ANSWER_TIME);
  assert.equal(near.destroyed, false);
  b.links[0].near.write(`Lb.test:${a.port}\n`);
  await until(() => near.destroyed);
});

test("a slow leader is kept if its given name is announced, which has an IPv4 and an IPv6 address", limit, async (t) => {
  const { a } = await holdBehindName(t, [A, `::ffff:${A}`]);
  for (const { near, far } of a.links) {
    far.unpipe(near);
    near.write(`Llocks.test:${a.port}\n`);
  }
  await sleep(3 * MIN_ANSWER_TIME);
  assert.ok(a.links.every(({ near }) => !near.destroyed));
});

for (const name of ["all.test", "locks.test"]) {
  test(`a slow leader is left if ${name} is announced, which stands for several machines`, limit, async (t) => {
    const { a, b } = await holdBehindName(t, [A, B]);
    await until(() => b.links.length > 0);
    const [{ near, far }] = a.links;
    far.unpipe(near);
    b.links[0].near.write(`L${name}:${a.port}\n`);
    await until(() => near.destroyed || t.signal.aborted);
  });
}
