// Loads a server through one library. For each line "CALLERS SECONDS" of its input it makes a run, and prints the figures as JSON.
//   load.js ticketlock|redlock ADDRESS
const { createInterface } = require("node:readline");

const LEASE_MS = 30_000;
const [library, address] = process.argv.slice(2);

/** For each library: a function that returns one that acquires and releases a key, with the default settings. */
const LIBRARIES = {
  ticketlock() {
    const client = new (require("../../../client/typescript").Client)(address);
    const work = () => {};
    return (key) => client.withLock(key, { leaseMs: LEASE_MS }, work);
  },
  redlock() {
    const redlock = new (require("redlock"))([new (require("ioredis"))(`redis://${address}`)]);
    return async (key) => (await redlock.lock(key, LEASE_MS)).unlock();
  },
};
const pair = LIBRARIES[library]();

/** Each caller has a key of its own. */
async function run(callers, seconds) {
  const began = performance.now();
  let pairs = 0;
  const call = async (_, caller) => {
    for (const key = `bench-${caller}`; performance.now() - began < seconds * 1000; pairs++) {
      await pair(key);
    }
  };
  await Promise.all(Array.from({ length: callers }, call));
  return { seconds: (performance.now() - began) / 1000, pairs };
}

async function main() {
  for await (const line of createInterface({ input: process.stdin })) {
    console.log(JSON.stringify(await run(...line.split(" ").map(Number))));
  }
  process.exit(); // the connections would keep the program alive
}

main();
