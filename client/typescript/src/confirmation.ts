// The client must count a lease from when it sent the acquire, while the server counts from the grant. So a wait shortens the
// deadline of a fixed lease. A renewal before the caller gets the lock would keep all other waiters waiting for a further round
// trip. So only a lock that is still held at half its lease gets a renewal, the confirmation, which asks for the rest.

import type { Wish } from "./arguments.js";
import { guaranteedPart, MIN_LEASE } from "./limits.js";
import { FIXED_LEASE_WAIT_MAX } from "./timers.js";

/** Its times are on a clock that counts the wall clock's jumps. */
export interface Confirmation {
  readonly dueAt: number;
  /** One lease after the grant arrived. */
  readonly leaseEnd: number;
  /** The deadline that the lock would have had without the wait. */
  readonly wantedUntil: number;
}

/**
 * Returns the wait above which a grant with this lease is renewed before its caller gets it. With a time to stop, the work may
 * have only a small part of the lease, and a confirmation must fit in before that ends.
 */
export function longWait(wish: Wish, lease: number): number {
  return Math.min(lease / 10, workTime(wish, lease) / 4);
}

/** Returns undefined if a grant that has taken this long needs no confirmation. */
export function planConfirmation(wish: Wish, waited: number, arrivedAt: number): Confirmation | undefined {
  const hasWaited = wish.wait > 0 && waited > FIXED_LEASE_WAIT_MAX;
  if (wish.renews || !hasWaited) {
    return undefined;
  }
  return {
    dueAt: arrivedAt + workTime(wish, wish.lease) / 2,
    leaseEnd: arrivedAt + wish.lease,
    wantedUntil: arrivedAt + guaranteedPart(wish.lease),
  };
}

/** Returns the lease for a try that is sent at this time. An outage must not lengthen the lease. */
export function restOfLease({ leaseEnd }: Confirmation, time: number): number {
  return Math.max(Math.ceil(leaseEnd - time), MIN_LEASE);
}

function workTime({ stopBefore }: Wish, lease: number): number {
  return lease - stopBefore;
}
