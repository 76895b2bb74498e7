// Re-entrant locks: await reentrant(name, async (held) => { ... }).
//
// Node cannot tell tasks apart. So calls from inside a block take turns, and the block keeps the lock until they have
// finished. A call that comes after the end of the block acquires the lock anew.
//
// A call that you do not await runs beside the rest of its block. Start it with inBackground(() => ...), and it waits
// for the lock instead. A call waits for its turn without a time limit, so concurrent calls that nest several names
// must all take them in the same order.
import { AsyncLocalStorage } from "node:async_hooks";
import { Client } from "ticketlock";

const locks = Client.fromEnvironment();
const blocks = new AsyncLocalStorage();
const openBlocks = () => (blocks.getStore() ?? []).filter((block) => block.open);

export function reentrant(name, work) {
  const outer = openBlocks().findLast((block) => block.name === name);
  if (!outer) {
    return locks.withLock(name, { waitMs: 30_000 }, (held) => enter(name, held, work));
  }
  const result = outer.lastCall.then(() => enter(name, outer.held, work));
  outer.lastCall = result.catch(() => {});
  return result.then(); // a promise of its own, so that Node reports a rejection that nobody handles
}

async function enter(name, held, work) {
  held.check();
  const block = { name, held, open: true, lastCall: Promise.resolve() };
  try {
    return await blocks.run([...openBlocks(), block], work, held);
  } finally {
    block.open = false;
    await block.lastCall;
  }
}

export const inBackground = (task) => blocks.run([], task);
