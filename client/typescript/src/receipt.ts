/**
 * What a holder ID held when `acquireAs` or `renewAs` returned. It is only a value: nothing renews the lock, and nothing
 * tells you when it ends. In JSON, its token is a string.
 */
export interface Receipt {
  /** The fencing token. Each `acquireAs` gets a new one, and the one before no longer renews or releases the lock. */
  readonly token: bigint;
  /** All keys of the lock, in byte order. */
  readonly keys: readonly string[];
  /** Your name for each of `keys`. A key that you have not named is its own name. */
  readonly names: readonly string[];
  /** A number from 0 to `limit - 1` that no other holder of the key has. Undefined unless the lock has one key, and a limit above 1. */
  readonly place: number | undefined;
  /** How many may hold each key at once, which is `Infinity` for a shared lock. Undefined after `renewAs`, which is not told. */
  readonly limit: number | undefined;
  /**
   * How long the lock was guaranteed to last when the call returned, unless somebody releases it. It does not count down. It can
   * be more than this call has asked for, because no call shortens a lease.
   */
  readonly remainingMs: number;
  /** Another call with this ID has got or renewed the lock too. It is false after `renewAs`. */
  readonly enteredAgain: boolean;
}
