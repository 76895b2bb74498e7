// test/ecosystem/fencing/recipes tests the fence against PostgreSQL.
const assert = require("node:assert/strict");
const { EventEmitter } = require("node:events");
const { test } = require("node:test");
const pg = require("pg");
const { fence, fenced, FencedOffError, LockLostError } = require("ticketlock");
const { start } = require("./helpers.js");

test("the fence refuses bad arguments before it connects", async (t) => {
  const { client } = await start(t);
  const [pool, db] = [new pg.Pool(), new pg.Client()];
  pool.connect = pool.query = db.connect = db.query = () => assert.fail("the database was used");
  await client.withLock("k", async (held) => {
    await assert.rejects(fence(pool, held), /not a pool/);
    await assert.rejects(fenced(db, held), /needs a Pool/);
    for (const wrong of [undefined, "k", held.token, { keys: [], token: 1n }, { keys: "k", token: 1n }, { keys: ["k"], token: 1 }]) {
      await assert.rejects(fence(db, wrong), /needs the held lock/);
      await assert.rejects(fenced(pool, wrong), /needs the held lock/);
    }
  });
});

test("fenced commits no work whose body would run after the commit", async (t) => {
  const { client } = await start(t);
  const [statements, releases] = [[], []];
  const db = Object.assign(new EventEmitter(), {
    query: async (text) => ({ command: statements[statements.push(text) - 1], rows: [{ id: "1" }] }),
    release: (destroy) => releases.push(destroy),
  });
  const pool = { totalCount: 0, connect: async () => db };
  async function* rows() {
    yield await db.query("UPDATE");
  }
  await client.withLock("k", async (held) => {
    for (const work of [rows, async () => rows(), function* () { yield 1; }]) {
      await assert.rejects(fenced(pool, held, work), { name: "TypeError", message: /generator/ });
    }
  });
  assert.ok(!statements.includes("COMMIT"));
  assert.deepEqual(releases, [true, true, true]);
});

test("a loss does not hide the lock's own FencedOffError, and that of another lock does not hide the loss", async (t) => {
  const { client, server } = await start(t);
  const failAfterLoss = (offset) => client.withLock("k", { renew: false }, async (held) => {
    await server.forceRelease(held.key);
    await assert.rejects(held.renew(60_000), LockLostError);
    throw new FencedOffError(held.key, held.token + offset);
  });
  await assert.rejects(failAfterLoss(0n), FencedOffError);
  await assert.rejects(failAfterLoss(1n), (error) => error instanceof LockLostError && error.cause instanceof FencedOffError);
});

test("FencedOffError has the key that the database has refused", async () => {
  const message = String.raw`stale token 1: a newer holder has claimed the key "\303\244"\\101"`;
  const db = { query: async (_, values) => values && Promise.reject(Object.assign(new Error(message), { code: "TK001" })) };
  const key = String.raw`ä"\101`;
  await assert.rejects(fence(db, { keys: ["a", key], token: 1n }), { name: "FencedOffError", key });
});

test("fenced rejects with the connection's first error, unless the work has one of its own", async (t) => {
  const { client } = await start(t);
  const [closed, own] = [Object.assign(new Error("terminating connection"), { code: "25P03" }), new Error("the work's own")];
  const connect = async () => Object.assign(new pg.Client(), { query: async () => ({ rows: [{ id: "1" }] }), release() {} });
  const closeAnd = (then) => (db) => {
    delete db.query; // from here on, node-postgres answers
    db._handleErrorEvent(closed);
    db._handleErrorEvent(new Error("Connection terminated unexpectedly"));
    return then(db);
  };
  await client.withLock("k", async (held) => {
    for (const [then, expected] of [[() => {}, closed], [(db) => db.query("SELECT 1"), closed], [() => Promise.reject(own), own]]) {
      await assert.rejects(fenced({ totalCount: 0, connect }, held, closeAnd(then)), (error) => error === expected);
    }
  });
});
