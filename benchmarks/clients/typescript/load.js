// Loads a server through one library. For each line "CALLERS SECONDS" of its input it makes a run, and prints the figures as JSON.
//   load.js ticketlock|redlock ADDRESSES [CA_FILE SECRET_FILE]
const { createInterface } = require("node:readline");

const LEASE_MS = 30_000;
const [library, addresses, caFile, secretFile] = process.argv.slice(2);

/** For each library: a function that returns one that acquires a key, calls `granted` and releases it, with the default settings. */
const LIBRARIES = {
  ticketlock() {
    const client = new (require("../../../client/typescript").Client)(addresses.split(","), { caFile, secretFile });
    return (key, granted) => client.withLock(key, { leaseMs: LEASE_MS }, granted);
  },
  redlock() {
    const redlock = new (require("redlock"))([new (require("ioredis"))(`redis://${addresses}`)]);
    return async (key, granted) => {
      const held = await redlock.lock(key, LEASE_MS);
      granted();
      await held.unlock();
    };
  },
};
const pair = LIBRARIES[library]();

/** Each caller has a key of its own. */
async function run(callers, seconds) {
  console.log(JSON.stringify({ begun: true }));
  const began = performance.now();
  const waits = [];
  const call = async (_, caller) => {
    const key = `bench-${caller}`;
    let asked;
    const granted = () => {
      waits.push(performance.now() - asked);
    };
    while ((asked = performance.now()) - began < seconds * 1000) {
      await pair(key, granted);
    }
  };
  await Promise.all(Array.from({ length: callers }, call));
  const took = (performance.now() - began) / 1000;
  const sorted = Float64Array.from(waits).sort();
  const micros = (percent) => 1000 * (sorted[Math.floor((sorted.length * percent) / 100)] ?? 0);
  return { seconds: took, pairs: waits.length, acquire_p50_us: micros(50), acquire_p99_us: micros(99) };
}

async function main() {
  for await (const line of createInterface({ input: process.stdin })) {
    console.log(JSON.stringify(await run(...line.split(" ").map(Number))));
  }
  process.exit(); // the connections would keep the program alive
}

main();
