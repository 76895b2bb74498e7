// Runs the package's fence, or with the argument "prisma" that of the recipe for Prisma, as work_test.go describes.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, covering, fence } from "ticketlock";
import { database, describe, usesPrisma } from "./database.mjs";

const { fenced } = await import(usesPrisma ? "./transfer_prisma.mjs" : "ticketlock");
const locks = Client.fromEnvironment();

async function work(db, steps) {
  const send = (statement) => (usesPrisma ? db.execute(db.raw.sql([statement]).affectedCount().build()) : db.query(statement));
  for (const step of steps) {
    if (step === "raise()") {
      throw new Error("the work's own");
    } else if (step === "stall()") {
      await sleep(1000);
    } else if (step.startsWith("try ")) {
      await send(step.slice("try ".length)).catch(() => {});
    } else {
      await send(step.replace(/^(commit|rollback)\(\)$/, "$1"));
    }
  }
}

async function join(held, steps, begins) {
  const db = await database.connect();
  try {
    await work(db, begins ? ["BEGIN"] : []);
    await fence(db, held);
    await work(db, [...steps, "COMMIT"]);
  } finally {
    db.release(true);
  }
}

async function withReceipts(names, options, wanted, run) {
  const leaseMs = 600_000;
  try {
    const receipts = {
      first: await locks.acquireAs("job", names, { ...options, leaseMs }),
      again: await locks.acquireAs("job", names, { ...options, leaseMs }),
      renewed: await locks.renewAs("job", names, { leaseMs }),
    };
    for (const name of wanted) {
      await run(receipts[name]);
    }
  } finally {
    await locks.releaseAs("job", names);
  }
}

function runCase(wish, steps) {
  if (typeof wish === "string") {
    return fenced(database, wish, (db) => work(db, steps));
  }
  const { names = wish, call, receipts, covering: covered, ...options } = Array.isArray(wish) ? {} : wish;
  const runWith = (held) => (call ? join(held, steps, call === "fence") : fenced(database, held, (db) => work(db, steps)));
  const run = (held) => runWith(covered ? covering(held, covered) : held);
  const hold = () => (receipts ? withReceipts(names, options, receipts, run) : locks.withLock(names, options, run));
  if (options.take) {
    return locks.withLock(names[0], hold);
  }
  return options.limit ? locks.withLock(names, options, hold) : hold();
}

for await (const line of createInterface({ input: process.stdin })) {
  const [keys, ...steps] = line.split("|");
  console.log(await runCase(JSON.parse(keys), steps).then(() => "committed", describe));
}
