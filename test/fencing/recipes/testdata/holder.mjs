// Runs the page's Node recipe as holder_test.go describes.
import { createInterface } from "node:readline";
import pg from "pg";
import { LockLostError } from "ticketlock";
import { transfer } from "./transfer.mjs";

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL, allowExitOnIdle: true });
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

async function slowWork() {
  console.log("read");
  await lines.next();
}

async function attempt(source, target, amount) {
  try {
    await transfer(pool, source, target, BigInt(amount), slowWork);
    return "committed";
  } catch (error) {
    return (error instanceof LockLostError ? error.cause : error)?.code === "TK001" ? "refused" : String(error);
  }
}

for (let line = await lines.next(); !line.done; line = await lines.next()) {
  console.log(await attempt(...line.value.split(" ")));
}
