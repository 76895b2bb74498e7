// What the client does with a released server. test/ecosystem/installed runs this with TICKETLOCK_TICKETD and RELEASE set.
const assert = require("node:assert/strict");
const { test } = require("node:test");
const { setTimeout: sleep } = require("node:timers/promises");
const { isFree, start, until } = require("../helpers.js");

const isBefore120 = ["1.0.0", "1.1.0"].includes(process.env.RELEASE);
const isBefore130 = isBefore120 || process.env.RELEASE === "1.2.0";
const needs = (release) => ({ name: "UnsupportedError", message: new RegExp(`release ${release} on the server`) });

test("a lock is held, renewed, refused to others and passed on", async (t) => {
  const { client } = await start(t);
  let next;
  await client.withLock("k", { leaseMs: 3000, note: "first" }, async (held) => {
    next = client.withLock("k", ({ token }) => assert.ok(token > held.token));
    await assert.rejects(client.acquire("k", { waitMs: 1000 }), ({ name, holder }) => {
      assert.deepEqual([name, holder?.note], ["LockHeldError", isBefore120 ? undefined : "first"]);
      return true;
    });
    await sleep(2500); // with the wait above, that is more than the lease
    assert.equal(await client.tryAcquire("k"), null);
  });
  await next;
});

test("a cancelled acquire holds nothing", async (t) => {
  const { client } = await start(t);
  const options = (controller) => ({ signal: controller.signal, leaseMs: 3_600_000 });
  await client.withLock("k", async () => {
    for (const key of ["k", "free"]) {
      const controller = new AbortController();
      const waiting = client.acquire(key, options(controller));
      controller.abort();
      await assert.rejects(waiting, { name: "AbortError" });
    }
  });
  await until(async () => (await isFree(client, "k")) && isFree(client, "free"));
});

test("a release with a delay works, or says what it needs and changes nothing", async (t) => {
  const { client } = await start(t);
  if (!isBefore120) {
    await client.withLock("k", { atLeastMs: 3_600_000 }, () => {});
    assert.equal(await isFree(client, "k"), false);
    return;
  }
  await assert.rejects(client.withLock("k", { atLeastMs: 1000 }, assert.fail), needs("1.2.0"));
  await client.withLock("k", { waitMs: 0 }, async (held) => {
    await assert.rejects(held.releaseAfter(1000), needs("1.2.0"));
    held.check();
  });
});

test("inspect works or says what it needs, and names, ping, fixed leases and calls by token work", async (t) => {
  const { client } = await start(t);
  await client.ping();
  const held = await client.acquire("a name", { renew: false });
  if (isBefore130) {
    await assert.rejects(client.inspect("a name"), needs("1.3.0"));
  } else {
    assert.equal((await client.inspect("a name")).holders, 1);
  }
  await held.renew(60_000);
  const token = held.detach();
  await client.renew("a name", token, 90_500);
  assert.equal(await isFree(client, "a name"), false);
  await client.release("a name", token);
  assert.ok(await isFree(client, "a name"));
});

test("the features of release 1.1.0 work, or say what they need", async (t) => {
  const { client } = await start(t);
  for (const [keys, options] of [["k", { limit: 2 }], ["k", { shared: true }], [["k", "l"], {}], ["k", { leaseMs: 30_500 }]]) {
    const call = client.withLock(keys, options, () => {});
    await (process.env.RELEASE === "1.0.0" ? assert.rejects(call, needs("1.1.0")) : call);
  }
});

test("pools and holder IDs work, or say what they need and take nothing", async (t) => {
  const { client } = await start(t);
  const isBefore160 = process.env.RELEASE.localeCompare("1.6.0", "en", { numeric: true }) < 0;
  const calls = [
    () => client.withLock(["k", "l"], { take: 1 }, () => {}),
    () => client.acquireAs("job", "k", { leaseMs: 60_000 }),
    () => client.renewAs("job", "k", { leaseMs: 60_000 }),
    () => client.releaseAs("job", "k"),
  ];
  for (const call of calls) {
    await (isBefore160 ? assert.rejects(call, needs("1.6.0")) : call());
  }
  assert.ok(await isFree(client, "k"));
});
