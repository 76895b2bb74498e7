// One side of the comparison, in a process of its own. For each message it runs a round, and answers with the figures.
//   load.js ticketlock|redlock PORT
const LEASE_MS = 30_000;
const port = Number(process.argv[3]);

/** For each side: a function that returns one that acquires and releases a key, with the library's default settings. */
const SIDES = {
  ticketlock() {
    const client = new (require("../../../client/typescript").Client)(`127.0.0.1:${port}`);
    const work = () => {};
    return (key) => client.withLock(key, { leaseMs: LEASE_MS }, work);
  },
  redlock() {
    const redlock = new (require("redlock"))([new (require("ioredis"))(port, "127.0.0.1")]);
    return async (key) => (await redlock.lock(key, LEASE_MS)).unlock();
  },
};
const pair = SIDES[process.argv[2]]();

process.on("disconnect", () => process.exit());
process.on("message", async ({ callers, seconds }) => {
  const began = performance.now();
  const usage = process.cpuUsage();
  let pairs = 0;
  const call = async (_, caller) => {
    for (const key = `bench-${caller}`; performance.now() - began < seconds * 1000; pairs++) {
      await pair(key);
    }
  };
  await Promise.all(Array.from({ length: callers }, call));
  const { user, system } = process.cpuUsage(usage);
  process.send({ rate: (pairs * 1000) / (performance.now() - began), microseconds: (user + system) / pairs });
});
