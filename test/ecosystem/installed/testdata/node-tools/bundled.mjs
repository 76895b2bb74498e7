// The program that esbuild bundles.
import { Client, LockHeldError } from "ticketlock";

const locks = Client.fromEnvironment();
locks.withLock("bundled", () => locks.acquire("bundled", { waitMs: 0 })).catch((error) => {
  console.log(error instanceof LockHeldError ? "refused as held" : error);
});
