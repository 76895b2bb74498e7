// The fence for node-postgres. Call it as: await transfer(new pg.Pool({ connectionString }), "alice", "bob", 10n)
import { Client, fenced } from "ticketlock";

const locks = Client.fromEnvironment();

/** amount is a bigint. slowWork stands for whatever takes time, such as a call to another service. */
export async function transfer(pool, source, target, amount, slowWork = async () => {}) {
  let committed = false;
  await locks.withLock([`account/${source}`, `account/${target}`], { leaseMs: 30_000 }, async (held) => {
    await fenced(pool, held); // the claim
    const { rows } = await fenced(pool, held, (db) => db.query("SELECT name, balance FROM accounts WHERE name IN ($1, $2)", [source, target]));
    if (rows.length !== 2) {
      throw new Error("no such account");
    }
    await slowWork();
    await fenced(pool, held, async (db) => {
      for (const { name, balance } of rows) {
        await db.query("UPDATE accounts SET balance = $1 WHERE name = $2", [BigInt(balance) + (name === source ? -amount : amount), name]);
      }
    });
    committed = true;
  }).catch((error) => {
    if (!committed) { // after the commit, a lost lock is no failure
      throw error;
    }
  });
}
