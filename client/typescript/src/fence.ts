// The fence for PostgreSQL through node-postgres, which the application installs. docs/FENCING.md has the rules.

import { FencedOffError } from "./errors.js";
import type { Held } from "./held.js";
import { refuseLazyResult } from "./lazy.js";
import { keysFor } from "./names.js";
import type { Receipt } from "./receipt.js";

const STALE_TOKEN = "TK001";
const SERIALIZATION_FAILURE = "40001";
const NO_TRANSACTION = "25P01";

/** Claims all keys in one round trip, and returns the transaction's ID. It takes them in byte order, so two sets cannot deadlock. */
const CLAIM = `SELECT txid_current()::text AS id, count(ticket_fence(key, $1, $2, $3))
FROM (SELECT decode(unnest(string_to_array($4, ' ')), 'hex') AS key ORDER BY key) AS keys`;

/** A lock on a parent key, whose `keys` include those that it stands for. See `covering`. */
export type Covering = Pick<Held, "keys" | "token" | "place" | "limit">;

/** What the fence needs of a `Client` of node-postgres. */
export interface PgClient {
  query(text: string, values?: unknown[]): Promise<{ command: string; rows: unknown[] }>;
}

/** What `fenced` needs of the clients of a `Pool`. */
export interface PgPoolClient extends PgClient {
  on(event: "error", listener: () => void): unknown;
  off(event: "error", listener: () => void): unknown;
  release(destroy: boolean): void;
}

/** What `fenced` needs of a `Pool` of node-postgres. */
export interface PgPool<Db extends PgPoolClient> {
  readonly totalCount: number;
  connect(): Promise<Db>;
  /** Not used. TypeScript infers `Db` only if the overloads line up with those of `Pool`. */
  connect(callback: never): void;
}

/**
 * Returns what a batch job gives to the fence in place of its lock on a parent key. The fence then also claims the keys of `names`, with
 * that lock's token. It locks nothing: whoever locks one of the names must share the parent. The database refuses more than 1,024 keys
 * in one transaction. It throws `RangeError` unless `parent` is exclusive. See docs/FENCING.md#lock-more-than-16-keys.
 */
export function covering(parent: Held | Receipt, names: string | readonly string[]): Covering {
  checkHeld(parent);
  if ((parent.limit ?? 1) !== 1) {
    throw new RangeError("only an exclusive lock can cover other names");
  }
  return { keys: keysFor(parent.keys.concat(names), Infinity), token: parent.token, place: undefined, limit: 1 };
}

/**
 * Fences the open transaction of `db`, which must not have read anything yet. No other holder gets past the fence until it ends.
 * It rejects with `FencedOffError` if a newer holder has claimed one of the keys, and with `TypeError` in autocommit mode.
 *
 * It does not ask whether the lock is still valid. If that was lost but no successor has claimed its keys, the transaction may
 * commit, which is harmless.
 *
 * It also takes the receipt of a holder ID. That of `renewAs` does not say whether its lock is shared, and is fenced as a writer's.
 * So fence a read lock with the receipt of `acquireAs`.
 */
export async function fence(db: PgClient, held: Held | Receipt | Covering): Promise<void> {
  checkHeld(held);
  if (isPool(db)) {
    throw new TypeError("fence needs the client that has the transaction, and not a pool: use pool.connect, or fenced");
  }
  try {
    await db.query("SAVEPOINT ticket_fence; RELEASE SAVEPOINT ticket_fence");
  } catch (error) {
    throw sqlState(error) === NO_TRANSACTION ? new TypeError("the fence does not work in autocommit mode: send BEGIN, or use fenced") : error;
  }
  await claim(db, held);
}

/** Claims the lock's keys, in a transaction that does nothing else. */
export function fenced<Db extends PgPoolClient>(pool: PgPool<Db>, held: Held | Receipt | Covering): Promise<void>;
/**
 * Runs `work` in a fenced transaction on a client of the pool, and returns its result only if that transaction was committed. After a
 * serialization failure it runs `work` again. The work must neither commit nor roll back. It rejects with `FencedOffError` as `fence` does,
 * and with `TypeError` if the work returns a generator or an Observable, which would run after the commit. If the database closes the connection
 * between two queries, it rejects with the database's error.
 */
export function fenced<Db extends PgPoolClient, Result>(
  pool: PgPool<Db>, held: Held | Receipt | Covering, work: (db: Db) => Result | PromiseLike<Result>,
): Promise<Result>;
export async function fenced<Db extends PgPoolClient>(
  pool: PgPool<Db>, held: Held | Receipt | Covering, work: (db: Db) => unknown = ignore,
): Promise<unknown> {
  checkHeld(held);
  if (!isPool(pool)) {
    throw new TypeError("fenced needs a Pool of node-postgres; to join the transaction of a client, use fence");
  }
  for (;;) {
    const db = await pool.connect();
    let committed = false;
    let connectionError: unknown;
    const onError = (error?: unknown): void => {
      connectionError ??= error; // the first has the database's reason
    };
    try {
      db.on("error", onError);
      const result = await commit(db, held, work);
      committed = true;
      db.off("error", onError);
      return result;
    } catch (error) {
      if (sqlState(error) !== SERIALIZATION_FAILURE) {
        throw isUnqueryable(error) ? connectionError ?? error : error;
      }
    } finally {
      db.release(!committed); // closing the connection rolls back
    }
  }
}

async function commit<Db extends PgClient>(db: Db, held: Held | Receipt | Covering, work: (db: Db) => unknown): Promise<unknown> {
  await db.query("BEGIN");
  const began = await claim(db, held);
  const result = await work(db);
  refuseLazyResult(result, "commit");
  if ((await transactionId(db)) !== began) {
    throw new Error("the work has ended the fenced transaction");
  }
  if ((await db.query("COMMIT")).command !== "COMMIT") {
    throw new Error("the fenced transaction was rolled back, because a query that the work did not await has failed");
  }
  return result;
}

/** Returns the transaction's ID. */
async function claim(db: PgClient, held: Held | Receipt | Covering): Promise<string> {
  const keys = held.keys.map((key) => Buffer.from(key).toString("hex")).join(" ");
  try {
    const { rows } = await db.query(CLAIM, [held.token, held.place ?? 0, held.limit === Infinity, keys]);
    return (rows[0] as { id: string }).id;
  } catch (error) {
    throw sqlState(error) === STALE_TOKEN ? new FencedOffError(refusedKey(error as Error), held.token, { cause: error }) : error;
  }
}

/** The function's message ends with the key, which has octal escapes. */
function refusedKey({ message }: Error): string {
  const escaped = message.slice(message.indexOf('"') + 1, -1);
  const bytes = escaped.replace(/\\(\\|\d{3})/g, (_, code: string) => (code === "\\" ? code : String.fromCharCode(parseInt(code, 8))));
  return Buffer.from(bytes, "latin1").toString();
}

/** Fails if the transaction is aborted. */
async function transactionId(db: PgClient): Promise<string> {
  const { rows } = await db.query("SELECT txid_current()::text AS id");
  return (rows[0] as { id: string }).id;
}

function checkHeld(held: unknown): void {
  const { keys, token, limit = 1 } = (held ?? {}) as Partial<Held>;
  if (!Array.isArray(keys) || keys.length === 0 || typeof token !== "bigint") {
    throw new TypeError("the fence needs the held lock");
  }
  if (keys.length > 1 && limit > 1 && limit !== Infinity) {
    throw new RangeError("the fence does not cover several names with a limit");
  }
}

function isPool(value: unknown): boolean {
  return typeof value === "object" && value !== null && "totalCount" in value;
}

function sqlState(error: unknown): unknown {
  return (error as { code?: unknown } | null | undefined)?.code;
}

/** Recognises how node-postgres refuses a query after the connection has failed. That error has neither a code nor a cause. */
function isUnqueryable(error: unknown): boolean {
  return Error.isError(error) && error.message.endsWith("is not queryable");
}

function ignore(): undefined {
  return undefined;
}
