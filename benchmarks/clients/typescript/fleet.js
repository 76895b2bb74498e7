// The TypeScript client's program for the benchmark's fleets, which benchmarks/clients/README.md describes.
const { createInterface } = require("node:readline");
const { Client } = require("../../../client/typescript");

const locks = [];
const logger = { warn() {} }; // or each client would report each outage

async function connect(most, seconds) {
  const end = performance.now() + seconds * 1000;
  while (locks.length < most && performance.now() < end) {
    locks.push(await Client.fromEnvironment({ logger }).acquire(`bench:fleet:${process.pid}:${locks.length}`, { waitMs: 0 }));
  }
  return { clients: locks.length };
}

function census(least) {
  const left = locks.map((held) => held.remainingMs / 1000);
  return { lost: left.filter((each) => each === 0).length, behind: left.filter((each) => each > 0 && each < least).length };
}

async function main() {
  let answer = connect;
  for await (const line of createInterface({ input: process.stdin })) {
    console.log(JSON.stringify(await answer(...line.split(" ").map(Number))));
    answer = census;
  }
  process.exit(); // the locks would keep the program alive
}

main();
