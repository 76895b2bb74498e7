// A member that lags behind offers only basic requests in its handshake, and may lead later on that same connection.
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { connect, createServer } = require("node:net");
const { test } = require("node:test");
const { Client } = require("ticketlock");
const { answerChallenge } = require("../dist/wire.js");
const { runNode, start, until } = require("./helpers.js");

const DIGEST_LINE_BYTES = 44;

/** Starts a relay to the server. `lag(count)` breaks its connections, and the next `count` offer only basic requests. */
async function startRelay(t, server) {
  const sockets = [];
  let basicLeft = 0;
  const relay = { sent: "" };
  const listener = createServer((near) => {
    const far = connect(server.address.split(":")[1], "127.0.0.1");
    sockets.push(near);
    near.on("error", () => {}).on("close", () => far.destroy());
    far.on("error", () => {}).on("close", () => near.destroy());
    far.once("data", (challenge) => {
      far.write(answerChallenge(challenge.toString().trimEnd(), Buffer.alloc(0)).answer);
      near.write(basicLeft-- > 0 ? "sha256 basic\n" : challenge);
      far.pipe(near);
      let skip = DIGEST_LINE_BYTES;
      near.on("data", (data) => {
        relay.sent += data.toString("latin1", skip);
        far.write(data.subarray(skip));
        skip = Math.max(skip - data.length, 0);
      });
    });
  });
  await once(listener.listen(0, "127.0.0.1"), "listening");
  relay.address = `127.0.0.1:${listener.address().port}`;
  relay.lag = (count) => {
    basicLeft = count;
    relay.sent = "";
    sockets.splice(0).forEach((socket) => socket.destroy());
  };
  t.after(() => {
    listener.close();
    relay.lag(0);
  });
  return relay;
}

/** Returns the lease in the first renewal of a lock that the relay has seen, if there is one. */
function leaseAsked({ sent }, { token }) {
  const header = Buffer.alloc(8);
  header.writeBigUInt64BE(token);
  const at = sent.indexOf(header.toString("latin1"));
  const rest = Buffer.from(sent.slice(at + header.length), "latin1");
  return at < 0 ? undefined : sent[at - 1] === "K" ? rest.readUInt16BE() * 1000 : rest.readUInt32BE();
}

for (const leaseMs of [600_900, 86_400_000]) {
  test(`a lease of ${leaseMs} ms, which a basic request cannot express, is renewed in full and costs no other lock`, async (t) => {
    const { server } = await start(t);
    const relay = await startRelay(t, server);
    const client = new Client(relay.address, { logger: { warn() {} } });
    t.after(() => client.close());
    const held = await client.acquire("k", { leaseMs });
    const other = await client.acquire("other");
    relay.lag(1);
    await until(() => (leaseAsked(relay, held) && leaseAsked(relay, other)) || !other.valid);
    other.check();
    assert.ok(leaseAsked(relay, held) >= leaseMs, `the client asked for ${leaseAsked(relay, held)} ms`);
  });
}

test("a process stays alive while releaseAfter finds out what the server offers, although its lock is lost", async (t) => {
  const { server } = await start(t);
  const relay = await startRelay(t, server);
  relay.lag(Infinity);
  const { nextLine, exitCode } = runNode(t, {}, "--input-type=module", "-e", `
    import { Client } from "ticketlock";
    const held = await new Client("${relay.address}").acquire("k", { leaseMs: 3_600_000 });
    console.log("holding");
    await new Promise((resolve) => held.signal.addEventListener("abort", resolve));
    await held.releaseAfter(1000).catch((error) => console.log(error.name));`);
  assert.equal(await nextLine(), "holding");
  await server.forceRelease("k");
  assert.equal(await nextLine(), "UnsupportedError");
  assert.equal(await exitCode, 0);
});
