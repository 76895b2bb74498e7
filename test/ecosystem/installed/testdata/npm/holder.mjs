// The program that holdThroughFailover in ../../failover_test.go describes. A lock from a pool and one with a holder ID must last too.
import assert from "node:assert/strict";
import { once } from "node:events";
import { Client } from "ticketlock";

const locks = Client.fromEnvironment();
const devices = ["device 0", "device 1", "device 2"];
const forJob = { take: 1, leaseMs: 600_000 };

const first = await locks.acquireAs("job", devices, forJob);
const others = await locks.acquire(devices, { take: 2, leaseMs: 10_000 });
assert.deepEqual([...first.names, ...others.names], devices);

await locks.withLock("installed", { leaseMs: 10_000 }, async (held) => {
  console.log(`holding ${held.token}`);
  await once(process.stdin.resume(), "end");
});

await others.release();
const again = await locks.acquireAs("job", devices, forJob);
assert.deepEqual([again.names, again.enteredAgain], [first.names, true]);
assert.equal((await locks.renewAs("job", devices, { leaseMs: 600_000 })).token, again.token);
assert.ok(await locks.releaseAs("job", devices));
