/// <reference lib="esnext.disposable" preserve="true" />

/** A lock that is held, and renewed until it is released. */
export interface Held extends AsyncDisposable {
  /** The key; for a set, the first of `keys`. */
  readonly key: string;
  /** All keys, in byte order. */
  readonly keys: readonly string[];
  /** The fencing token, which is higher than that of every earlier grant. Give it to whatever the lock protects. */
  readonly token: bigint;
  /** A number from 0 to `limit - 1` that no other holder of the key has. Undefined for a shared lock and for a set. */
  readonly place: number | undefined;
  /**
   * Aborts when the work should stop: the lock is lost or released, the caller's signal has aborted, or the client was
   * closed. It needs the event loop to do so, which `check` does not.
   */
  readonly signal: AbortSignal;
  /**
   * Whether the lock is guaranteed to be held. It asks the clock, so it is right even just after a pause. A server that
   * runs with `--release-on-disconnect` voids that guarantee.
   */
  readonly valid: boolean;
  /** How long the lock is guaranteed to last without a renewal; 0 if it is not valid. */
  readonly remainingMs: number;

  /** Throws `LockLostError` unless the lock is `valid`. */
  check(): void;

  /**
   * Releases the lock, or with `atLeastMs` has the server do so when that time is over. Rejects with `LockLostError` if
   * the lock had been lost. It succeeds even if no server can be reached; the key is then free after one lease.
   * A second release does nothing.
   */
  release(): Promise<void>;

  /**
   * Like `release`, but the key stays taken for `delayMs`. For this client the lock ends at once. With a server before
   * release 1.2.0, it rejects with `UnsupportedError` and the lock is unchanged.
   */
  releaseAfter(delayMs: number): Promise<void>;
}
