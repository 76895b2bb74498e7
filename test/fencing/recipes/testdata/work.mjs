// Runs the helper "fenced" of the page's Node recipe as work_test.go describes.
import { createInterface } from "node:readline";
import pg from "pg";
import { fenced } from "./fence.mjs";

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL, allowExitOnIdle: true });

async function work(db, steps) {
  for (const step of steps) {
    if (step === "raise()") throw new Error("the work's own");
    if (step.startsWith("try ")) await db.query(step.slice("try ".length)).catch(() => {});
    else await db.query(step.replace(/^(commit|rollback)\(\)$/, "$1"));
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  const [keys, ...steps] = line.split("|");
  const outcome = fenced(pool, { keys: JSON.parse(keys), token: 1n }, (db) => work(db, steps));
  console.log(await outcome.then(() => "committed", (error) => (error.code === "TK001" ? "refused" : `failed ${error}`)));
}
