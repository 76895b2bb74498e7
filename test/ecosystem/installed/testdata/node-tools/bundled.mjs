// The program that esbuild bundles.
import { execSync } from "node:child_process";
import { Client, LockHeldError } from "ticketlock";

const locks = Client.fromEnvironment();
locks.withLock("bundled", { leaseMs: 3000 }, () => {
  execSync("sleep 3.5"); // the bundle must have the code of the thread that renews meanwhile
  return locks.acquire("bundled", { waitMs: 0 });
}).catch((error) => {
  console.log(error instanceof LockHeldError ? "refused as held" : error);
});
