import { Client, LockHeldError } from "ticketlock";

/** Next.js bundles this module for pages and for routes separately. As is usual there, they share a client through a global. */
export async function describeRefusal() {
  const locks = (globalThis.locks ??= Client.fromEnvironment());
  const error = await locks.withLock("next", () => locks.acquire("next", { waitMs: 0 })).catch((thrown) => thrown);
  return `${error.constructor === LockHeldError ? "own" : "other"} copy, instanceof ${error instanceof LockHeldError}`;
}
