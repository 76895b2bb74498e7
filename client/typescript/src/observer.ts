import { asError, LockHeldError } from "./errors.js";
import type { Log } from "./log.js";

/** What an observer hears: one `acquire` for each acquiring call, and one `end` for each lock that was acquired without a holder ID. */
export interface LockEvent {
  readonly kind: "acquire" | "end";
  /** The keys for the call's names, in byte order. Of a pool, they are those that were granted, if any. */
  readonly keys: readonly string[];
  /**
   * An `acquire` is `acquired`, `held` (the key stayed held), `cancelled` (by the caller's signal) or `failed`.
   * An `end` is `released`, `lost`, `expired` (a fixed lease ran out) or `detached`.
   */
  readonly outcome: "acquired" | "held" | "cancelled" | "failed" | "released" | "lost" | "expired" | "detached";
  /** How long the acquire took. */
  readonly waitedMs: number;
  /** The time from the grant to the lock's end; 0 in an `acquire`. */
  readonly heldMs: number;
  /** Why the acquire failed, or the `LockLostError` of a lock that was lost or has expired. */
  readonly error?: unknown;
}

export type Observer = (event: LockEvent) => unknown;

/** Returns the outcome of an acquire that has ended with this error. */
export function failedOutcome(error: unknown, signal: AbortSignal | undefined): LockEvent["outcome"] {
  if (signal?.aborted && error === signal.reason) {
    return "cancelled";
  }
  return error instanceof LockHeldError ? "held" : "failed";
}

/** Calls the observer at once, so that it runs in the caller's async context. Its failure changes nothing. */
export function notify(observer: Observer, event: LockEvent, log: Log): void {
  const call = async (): Promise<unknown> => await observer(event);
  call().catch((error: unknown) => {
    log.trouble("the observer has failed", asError(error));
  });
}
