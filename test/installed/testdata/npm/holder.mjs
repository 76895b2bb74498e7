// The program that holdThroughFailover in ../../failover_test.go describes.
import { once } from "node:events";
import { Client } from "ticketlock";

await Client.fromEnvironment().withLock("installed", { leaseMs: 10_000 }, async (held) => {
  console.log(`holding ${held.token}`);
  await once(process.stdin.resume(), "end");
});
