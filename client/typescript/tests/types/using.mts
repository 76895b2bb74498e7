// An application's TypeScript. It is compiled against the package's declarations, and package.test.js runs it.
import assert from "node:assert/strict";
import { Client, type Held, LockLostError } from "ticketlock";
import { TestServer } from "ticketlock/testing";

await using server = await TestServer.start();
await using client = new Client(server.address);

const token: bigint = await client.withLock("report", { waitMs: 1000 }, (held: Held) => held.token);
{
  await using held = await client.acquire("report");
  assert.ok(held.token > token);
  await using second = await client.tryAcquire("report");
  assert.equal(second, null);
}
await assert.rejects(async () => {
  await using held = await client.acquire("report", { waitMs: 0 });
  await server.forceRelease(held.key);
  await new Promise((resolve) => {
    held.signal.addEventListener("abort", resolve);
    if (held.signal.aborted) {
      resolve(undefined);
    }
  });
}, LockLostError);
// @ts-expect-error The option is called waitMs.
await assert.rejects(client.acquire("report", { wait: 1 }), TypeError);
