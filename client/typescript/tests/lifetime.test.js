// When the client keeps a process alive, and where it runs.
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { connect } = require("node:net");
const { test } = require("node:test");
const { Worker } = require("node:worker_threads");
const { isFree, runNode, start, until } = require("./helpers.js");

const limit = { timeout: 60_000 };

function run(t, server, program) {
  const prelude = `import { Client } from "ticketlock"; const client = Client.fromEnvironment({ logger: { warn() {} } });`;
  return runNode(t, server.env, "--input-type=module", "-e", prelude + program);
}

// Node ends a module whose top-level await can never finish with the exit code 13.

test("an idle client keeps no handle that holds the process", async (t) => {
  const { server, client } = await start(t);
  const { nextLine, exitCode } = run(t, server, `
    await client.withLock("k", () => {});
    await new Promise(setImmediate);
    console.log(process.getActiveResourcesInfo().filter((name) => /TCP|Timeout/.test(name)).join());`);
  assert.equal(await nextLine(), "");
  assert.equal(await exitCode, 0);
  assert.ok(await isFree(client, "k"));
});

test("a process that waits and then holds stays alive, and exits after the loss", async (t) => {
  const { server, client } = await start(t);
  const first = await client.acquire("k");
  const { nextLine, exitCode } = run(t, server, `
    const waiting = client.acquire("k");
    await client.withLock("other", () => {}); // answered after the server has seen the acquire
    console.log("waiting");
    const held = await waiting;
    console.log("holding");
    await new Promise((resolve) => held.signal.addEventListener("abort", resolve));
    console.log(held.signal.reason.reason);`);
  assert.equal(await nextLine(), "waiting");
  await first.release();
  assert.equal(await nextLine(), "holding");
  await server.forceRelease("k");
  assert.equal(await nextLine(), "not-held");
  assert.equal(await exitCode, 0);
});

test("a process exits although it keeps the key of a lost lock", limit, async (t) => {
  const { server } = await start(t);
  const { nextLine, exitCode } = runNode(t, server.env, "-e", `
    const work = setInterval(() => {}, 1000);
    const logger = { warn: (message) => message.includes("keeps its key") && (console.log("kept"), clearInterval(work)) };
    require("ticketlock").Client.fromEnvironment({ logger }).acquire("k", { leaseMs: 3000 }).then(() => console.log("holding"));`);
  assert.equal(await nextLine(), "holding");
  await server.stop();
  assert.equal(await nextLine(), "kept");
  assert.equal(await exitCode, 0);
});

test("a release that nobody awaits is finished before the process exits", async (t) => {
  const { server } = await start(t);
  const { nextLine, exitCode } = run(t, server, `(await client.acquire("k")).release().then(() => console.log("released"));`);
  assert.equal(await nextLine(), "released");
  assert.equal(await exitCode, 0);
});

test("a process that waits for a server stays alive", async (t) => {
  const { server } = await start(t);
  await server.stop();
  const { nextLine, exitCode } = run(t, server, `console.log("calling"); await client.withLock("k", () => {});`);
  await nextLine();
  await server.restart();
  assert.equal(await exitCode, 0);
});

test("a closed client lets the process exit, although it has a lock and a waiter", async (t) => {
  const { server } = await start(t);
  const { nextLine, exitCode } = run(t, server, `
    const held = await client.acquire("k", { leaseMs: 3_600_000 });
    const waiting = client.acquire("k").catch((error) => error);
    await client.close();
    console.log(held.signal.reason.name, (await waiting).name, (await client.acquire("k").catch((error) => error)).name);`);
  assert.equal(await nextLine(), "ClientClosedError ClientClosedError ClientClosedError");
  assert.equal(await exitCode, 0);
});

test("a process exits with a backlog, although its server's machine answers no connect", limit, async (t) => {
  const { server } = await start(t);
  // This port takes one connection, which it relays. Once that has broken, it accepts nothing, and its queue can be filled.
  const machine = runNode(t, {}, "-e", `
    const net = require("node:net");
    const listener = net.createServer((near) => {
      near.pipe(net.connect(${server.address.split(":")[1]}, "127.0.0.1")).pipe(near);
      process.on("SIGUSR2", () => {
        console.log("gone");
        require("./helpers.js").block(Infinity);
      });
    }).listen({ host: "127.0.0.1", port: 0, backlog: 1 }, () => console.log(listener.address().port));`);
  const port = await machine.nextLine();
  const user = runNode(t, {}, "-e", `
    Object.assign(require("../dist/timers.js"), { RETRY_TIME: 1000, ANSWER_TIME: 100, DIAL_LIMIT: Infinity });
    const client = new (require("ticketlock").Client)("127.0.0.1:${port}", { logger: { warn() {} } });
    client.acquire("k", { leaseMs: 3_600_000 }).then((held) => {
      process.once("SIGUSR2", () => held.release().then(() => console.log(process.getActiveResourcesInfo().includes("ConnectWrap"))));
      console.log("holding");
    });`);
  assert.equal(await user.nextLine(), "holding");
  machine.child.kill("SIGUSR2");
  assert.equal(await machine.nextLine(), "gone");
  const queued = [1, 2].map(() => connect(port, "127.0.0.1").on("error", () => {}));
  await Promise.all(queued.map((socket) => once(socket, "connect")));
  user.child.kill("SIGUSR2");
  assert.equal(await user.nextLine(), "true", "no connect was under way when the release returned");
  assert.equal(await user.exitCode, 0);
});

test("an idle client closes its connection, and is collected", limit, async (t) => {
  const { server } = await start(t);
  const { nextLine, exitCode } = runNode(t, server.env, "--expose-gc", "-e", `
    const clock = require("../dist/clock.js");
    require("../dist/timers.js").SILENCE_LIMIT = Infinity; // so only idleness can end the connection
    const sockets = [];
    require("node:diagnostics_channel").subscribe("net.client.socket", ({ socket }) => sockets.push(new WeakRef(socket)));
    async function use() {
      const logger = { warn() {} }; // all parts of the client lead to it
      await require("ticketlock").Client.fromEnvironment({ logger }).withLock("k", () => {});
      return new WeakRef(logger);
    }
    use().then((logger) => {
      const { now } = clock;
      clock.now = () => now() + 20_000;
      const poll = setInterval(() => {
        gc();
        if (![logger, ...sockets].some((each) => each.deref())) {
          clearInterval(poll);
          console.log(sockets.length);
        }
      }, 100);
    });`);
  assert.equal(await nextLine(), "1");
  assert.equal(await exitCode, 0);
});

for (const kind of ["threads", "cluster"]) {
  test(`workers take turns, and end by themselves: ${kind}`, async (t) => {
    const { server } = await start(t);
    const { nextLine, exitCode } = runNode(t, server.env, "workers.js", kind);
    assert.equal(await nextLine(), "60");
    assert.equal(await exitCode, 0);
  });
}

// Each form waits for the key, and then holds it until the signal aborts.
const forms = {
  "a block": `await client.withLock("k", { leaseMs, signal }, work);`,
  "a handle": `const held = await client.acquire("k", { leaseMs, signal }); await work().finally(() => held.release());`,
  "a holder ID": `await client.acquireAs("job", "k", { leaseMs, signal }); await work().finally(() => client.releaseAs("job", "k"));`,
};

for (const [form, code] of Object.entries(forms)) {
  for (const moment of ["while it waits", "at its grant", "while it holds"]) {
    test(`a process that is aborted again and again ${moment} exits, and leaves nothing behind: ${form}`, limit, async (t) => {
      const { server, client } = await start(t);
      const rival = await client.acquire("k");
      const { child, nextLine, exitCode } = run(t, server, `
        import { setTimeout as sleep } from "node:timers/promises";
        const leaseMs = 3_600_000, stopping = new AbortController(), { signal } = stopping;
        process.on("SIGTERM", () => setInterval(() => stopping.abort()).unref());
        const work = () => (console.log("holding"), sleep(leaseMs, null, { signal }));
        try { ${code} } catch (error) { process.exitCode = error.name === "AbortError" ? 0 : 1; }`);
      await until(async () => (await client.inspect("k")).waiters === 1);
      if (moment === "while it holds") {
        await rival.release();
        await nextLine();
      }
      child.kill("SIGTERM");
      if (moment === "at its grant") {
        await rival.release();
      }
      assert.equal(await exitCode, 0);
      await rival.release();
      await client.withLock("k", { waitMs: 30_000 }, () => {});
    });
  }
}

test("a worker thread that is terminated while it waits leaves the queue", limit, async (t) => {
  const { server, client } = await start(t);
  const rival = await client.acquire("k");
  const program = `require(${JSON.stringify(require.resolve("ticketlock"))}).Client.fromEnvironment().acquire("k")`;
  const worker = new Worker(program, { eval: true, env: server.env });
  await until(async () => (await client.inspect("k")).waiters === 1);
  await worker.terminate();
  await until(async () => (await client.inspect("k")).waiters === 0);
  await rival.release();
  assert.ok(await isFree(client, "k"));
});
