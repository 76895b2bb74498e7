import { types } from "node:util";
import { acquire } from "./acquisition.js";
import { checkClientOptions, checkWish } from "./arguments.js";
import { Credentials } from "./credentials.js";
import { readEnvironment } from "./environment.js";
import { ClientClosedError, LockHeldError, LockLostError } from "./errors.js";
import { readFolder, withFiles } from "./folder.js";
import type { Held } from "./held.js";
import type { Lease } from "./lease.js";
import { Log } from "./log.js";
import type { ClientOptions, Keys, LockOptions } from "./options.js";
import { Pool } from "./pool.js";
import { quote } from "./quoting.js";
import { parseServers } from "./servers.js";

/** What to do while a lock is held. */
export type Work<Result> = (held: Held) => Result | PromiseLike<Result>;

function isPromiseLike<Result>(value: Result | PromiseLike<Result>): value is PromiseLike<Result> {
  return typeof (value as Partial<PromiseLike<Result>> | null | undefined)?.then === "function";
}

const GENERATOR_ADVICE = "run the loop over the generator inside the work, or use acquire inside the generator";

/** Unlike `types.isGeneratorFunction`, the tag also reveals a bound function. */
function isGeneratorFunction(work: object): boolean {
  const tag = (work as { [Symbol.toStringTag]?: unknown })[Symbol.toStringTag];
  return tag === "GeneratorFunction" || tag === "AsyncGeneratorFunction";
}

/**
 * Takes locks from one server or cluster. Make one for the process or worker thread, and share it. It connects at the
 * first call, and keeps the process alive only while it waits for, holds or releases a lock.
 */
export class Client implements AsyncDisposable {
  readonly #pool: Pool;
  #warnedOfGenerator = false;

  /**
   * `addresses` are HOST:PORT, in an array or separated by commas. For a cluster, list all members. Pass `[]` to use
   * those of `options.secretsDir`.
   */
  constructor(addresses: string | readonly string[], options: ClientOptions = {}) {
    checkClientOptions(options);
    const log = new Log(options.logger ?? console);
    const folder = readFolder("secretsDir", options.secretsDir);
    const servers = parseServers(Array.isArray(addresses) && addresses.length === 0 ? (folder.addresses ?? []) : addresses);
    this.#pool = new Pool(servers, new Credentials(withFiles(options, folder), log), log);
  }

  /**
   * Makes a client from `TICKET_SECRETS_DIR`, `TICKET_ADDR` (127.0.0.1:5225 by default), `TICKET_AUTH_TOKEN_FILE`,
   * `TICKET_TLS` and `TICKET_TLS_CA`, like the other clients and `ticket`. `options` override the variables.
   */
  static fromEnvironment(options: ClientOptions = {}): Client {
    checkClientOptions(options);
    const settings = readEnvironment(options);
    return new Client(settings.addresses, settings.options);
  }

  /**
   * Acquires a lock, renews it while `work` runs, releases it, and returns the result of `work`. Locks are not
   * re-entrant: a second call for the same key waits for the first. A generator function is refused with `TypeError`,
   * because its body would run only after the release.
   *
   * It rejects with `LockHeldError` if the key stays held for the whole wait, and with `UnavailableError` if no server
   * has answered six seconds after that. If the lock is lost before `work` has returned, it rejects with
   * `LockLostError`, whose `cause` is the work's own error if there is one.
   */
  withLock<Result>(keys: Keys, work: Work<Result>): Promise<Result>;
  withLock<Result>(keys: Keys, options: LockOptions | undefined, work: Work<Result>): Promise<Result>;
  async withLock<Result>(keys: Keys, second: LockOptions | Work<Result> = {}, third?: Work<Result>): Promise<Result> {
    const [options, work] = typeof second === "function" && third === undefined ? [{}, second] : [second as LockOptions, third];
    if (typeof work !== "function") {
      throw new TypeError("the last argument of withLock must be a function");
    }
    if (isGeneratorFunction(work)) {
      throw new TypeError(`withLock cannot take a generator function, whose body would run after the release: ${GENERATOR_ADVICE}`);
    }
    const lease = await acquire(this.#pool, checkWish(keys, options));
    while (!this.#mayStart(lease, options)) {
      await this.#reconsider(lease, options);
    }
    let result: Result;
    try {
      // An await lets other callbacks run. If one blocks, work that has returned in time would count as late.
      const outcome = work(lease);
      result = isPromiseLike(outcome) ? await outcome : outcome;
    } catch (error) {
      await lease.finish();
      const { loss } = lease;
      throw !loss || error === loss ? error : new LockLostError(loss.key, loss.reason, loss.lastError, { cause: error });
    }
    await lease.finish();
    const { loss } = lease;
    if (loss) {
      throw loss;
    }
    // This is no error, since the generator may only hand out what the work has read under the lock.
    if (!this.#warnedOfGenerator && typeof result === "object" && types.isGeneratorObject(result)) {
      this.#warnedOfGenerator = true;
      this.#pool.log.warn(`the work under ${quote(lease.key)} has returned a generator, which runs without the lock: ${GENERATOR_ADVICE}`);
    }
    return result;
  }

  /** Acquires a lock for `await using`, or for a `release` of your own. Until then it is renewed, and keeps the process alive. */
  async acquire(keys: Keys, options: LockOptions = {}): Promise<Held> {
    const lease = await acquire(this.#pool, checkWish(keys, options));
    while (!this.#mayStart(lease, options)) {
      await this.#reconsider(lease, options);
    }
    return lease;
  }

  /** Like `acquire`, but tries once unless `waitMs` is given, and returns null if the key stays held. */
  async tryAcquire(keys: Keys, options: LockOptions = {}): Promise<Held | null> {
    checkWish(keys, options); // before a copy hides what is wrong with the options
    try {
      return await this.acquire(keys, { ...options, waitMs: options.waitMs ?? 0 });
    } catch (error) {
      if (error instanceof LockHeldError) {
        return null;
      }
      throw error;
    }
  }

  /** Other callbacks have run since the grant arrived. One may have blocked the event loop, or aborted the call. */
  #mayStart(lease: Lease, { signal }: LockOptions): boolean {
    return lease.valid && !signal?.aborted && !this.#pool.closing;
  }

  /** Gives the lock back and throws, unless it was only in doubt. */
  async #reconsider(lease: Lease, options: LockOptions): Promise<void> {
    if (!this.#pool.closing) {
      await lease.settleDoubt();
    }
    if (!this.#mayStart(lease, options)) {
      void lease.finish(0);
      options.signal?.throwIfAborted();
      throw lease.loss ?? new ClientClosedError();
    }
  }

  /**
   * Ends all waits with `ClientClosedError`, gives releases up to two seconds, and closes the connections. Held locks
   * are no longer renewed: their signals abort, and they end with their leases. A process can exit without this call.
   */
  close(): Promise<void> {
    return this.#pool.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
