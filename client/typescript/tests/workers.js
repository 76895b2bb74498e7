// Three workers add to a counter in a file, twenty times each. Without the lock they would lose updates.
//   node workers.js threads|cluster
const cluster = require("node:cluster");
const { once } = require("node:events");
const { mkdtemp, readFile, rm, writeFile } = require("node:fs/promises");
const { tmpdir } = require("node:os");
const { join } = require("node:path");
const { isMainThread, Worker } = require("node:worker_threads");
const { Client } = require("ticketlock");

async function count(file) {
  const client = Client.fromEnvironment();
  for (let i = 0; i < 20; i++) {
    await client.withLock("counter", async () => writeFile(file, String(Number(await readFile(file, "utf8")) + 1)));
  }
  cluster.worker?.disconnect();
}

async function main() {
  const folder = await mkdtemp(join(tmpdir(), "ticketlock-"));
  const file = (process.env.COUNTER = join(folder, "counter"));
  await Client.fromEnvironment().withLock("counter", async () => {
    await writeFile(file, "0");
  });
  await Promise.all([1, 2, 3].map(() => once(process.argv[2] === "threads" ? new Worker(__filename) : cluster.fork(), "exit")));
  console.log(await readFile(file, "utf8"));
  await rm(folder, { recursive: true });
}

if (isMainThread && cluster.isPrimary) {
  main();
} else {
  count(process.env.COUNTER);
}
