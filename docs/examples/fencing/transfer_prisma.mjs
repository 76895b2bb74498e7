// The fence for Prisma on PostgreSQL.
import { Client, FencedOffError } from "ticketlock";

const locks = Client.fromEnvironment();

/** Prisma wraps the error of a commit. */
const sqlState = (error) => error?.sqlState ?? error?.cause?.sqlState;

/** Fails if the transaction is aborted. */
const transactionId = async (tx) => (await tx.query(tx.raw.sql`SELECT txid_current() AS id`.returnsRow({ id: "pg/int8@1" }).build()))[0].id;

async function fence(tx, held) {
  const shared = held.limit === Infinity;
  if (held.keys.length > 1 && held.limit > 1 && !shared) {
    throw new RangeError("the fence does not cover several names with a limit");
  }
  for (const key of held.keys) { // they are in byte order
    const call = tx.raw.sql`SELECT ticket_fence(${Buffer.from(key)}, ${held.token}, ${held.place ?? 0}, ${shared})`;
    try {
      await tx.execute(call.affectedCount().build());
    } catch (error) {
      throw sqlState(error) === "TK001" ? new FencedOffError(key, held.token, { cause: error }) : error;
    }
  }
}

/** Runs work in a fenced transaction, commits, and returns its result. It may run more than once. */
export async function fenced(prisma, held, work = () => {}) {
  for (;;) {
    try {
      return await prisma.transaction(async (tx) => {
        await fence(tx, held);
        const began = await transactionId(tx);
        const result = await work(tx);
        if ((await transactionId(tx)) !== began) {
          throw new Error("the work has ended the fenced transaction");
        }
        return result;
      });
    } catch (error) {
      if (sqlState(error) !== "40001") {
        throw error;
      }
    }
  }
}

/** amount is a bigint. slowWork stands for whatever takes time, such as a call to another service. */
export async function transfer(prisma, source, target, amount, slowWork = async () => {}) {
  let committed = false;
  await locks.withLock([`account/${source}`, `account/${target}`], { leaseMs: 30_000 }, async (held) => {
    await fenced(prisma, held); // the claim
    const accounts = await fenced(prisma, held, (tx) => tx.orm.public.Account.where(({ name }) => name.in([source, target])).all());
    if (accounts.length !== 2) {
      throw new Error("no such account");
    }
    await slowWork();
    await fenced(prisma, held, async (tx) => {
      for (const { name, balance } of accounts) {
        await tx.orm.public.Account.where({ name }).updateFirst({ balance: balance + (name === source ? -amount : amount) });
      }
    });
    committed = true;
  }).catch((error) => {
    if (!committed) { // after the commit, a lost lock is no failure
      throw error;
    }
  });
}
