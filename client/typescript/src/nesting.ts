import { type Alarms, Reminder } from "./alarms.js";
import { MAX_HOLDERS, SELF_WAIT_TIME } from "./limits.js";
import type { Log } from "./log.js";
import { quote } from "./quoting.js";
import { keysToTake, type Terms } from "./wire.js";

/** A check goes through all locks and calls, so thousands of them must share one. */
const MIN_PAUSE = 1000;

/** A call that waits for keys, or a lock that has them. */
export interface Claim {
  readonly terms: Terms;
  readonly isGranted: boolean;
  /** When the call began, or when the grant arrived. */
  readonly since: number;
}

/** The client's own grants of one key. */
interface Holding {
  readonly grants: Claim[];
  /** The lowest limit among them. */
  limit: number;
  isReported: boolean;
}

/**
 * Warns of a call that has waited long behind a lock of its own client, since locked code may have asked for its key again.
 * Only an AsyncLocalStorage could tell that from a call of another task, and that would slow every promise of the process.
 */
export class Nesting {
  readonly alarm = new Reminder((time) => {
    this.ring(time);
  });
  private readonly reported = new WeakSet<Claim>();

  constructor(
    private readonly claims: ReadonlySet<Claim>,
    private readonly alarms: Alarms,
    private readonly log: Log,
  ) {}

  callBegan(time: number): void {
    if (!this.alarm.isSet) {
      this.alarms.set(this.alarm, time + SELF_WAIT_TIME);
    }
  }

  private ring(time: number): void {
    const claims = [...this.claims];
    const old = claims.filter(({ since }) => since + SELF_WAIT_TIME <= time);
    const holdings = this.byKey(old.filter(({ isGranted }) => isGranted));
    for (const { terms } of old.filter(({ isGranted }) => !isGranted)) {
      for (const [key, holding] of inTheWay(terms, holdings)) {
        if (!holding.isReported) {
          this.report(key, holding);
        }
      }
    }
    if (claims.some(({ isGranted }) => !isGranted)) {
      const nextToAge = claims.reduce((first, { since }) => (since + SELF_WAIT_TIME > time ? Math.min(first, since) : first), time);
      this.alarms.set(this.alarm, Math.max(nextToAge + SELF_WAIT_TIME, time + MIN_PAUSE));
    }
  }

  private byKey(grants: readonly Claim[]): Map<string, Holding> {
    const holdings = new Map<string, Holding>();
    for (const grant of grants) {
      for (const key of grant.terms.keys) {
        const holding = holdings.get(key) ?? { grants: [], limit: MAX_HOLDERS, isReported: true };
        holding.grants.push(grant);
        holding.limit = Math.min(holding.limit, limitOf(grant.terms));
        holding.isReported &&= this.reported.has(grant);
        holdings.set(key, holding);
      }
    }
    return holdings;
  }

  private report(key: string, holding: Holding): void {
    holding.isReported = true;
    // The grant of a set may have been reported for another of its keys just now.
    if (holding.grants.some((grant) => !this.reported.has(grant))) {
      holding.grants.forEach((grant) => this.reported.add(grant));
      this.log.warn(
        `a call has waited ${SELF_WAIT_TIME / 1000} s for ${quote(key)}, which this client holds. ` +
          "If the call comes from the locked code, it is waiting for itself: locks are not re-entrant",
      );
    }
  }
}

/** Returns the keys at which the client's own grants leave no room, if the acquire cannot do without them. */
function inTheWay(terms: Terms, holdings: ReadonlyMap<string, Holding>): Map<string, Holding> {
  const full = new Map<string, Holding>();
  for (const key of terms.keys) {
    const holding = holdings.get(key);
    if (holding && holding.grants.length >= Math.min(holding.limit, limitOf(terms))) {
      full.set(key, holding);
    }
  }
  return terms.keys.length - full.size < keysToTake(terms) ? full : new Map<string, Holding>();
}

function limitOf({ limit }: Terms): number {
  return limit === 0 ? MAX_HOLDERS : limit;
}
