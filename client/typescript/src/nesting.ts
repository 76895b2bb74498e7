import { type Alarms, Reminder } from "./alarms.js";
import { MAX_HOLDERS, SELF_WAIT_TIME } from "./limits.js";
import type { Log } from "./log.js";
import { quote } from "./quoting.js";
import { keysToTake, type Terms } from "./wire.js";

/** A check goes through all locks and calls, so thousands of them must share one. */
const MIN_PAUSE = 1000;

/** The function that awaits the work of one `withLock`. */
export type Block = () => Promise<unknown>;

/** A call that waits for keys, or a lock that has them. */
export interface Claim {
  readonly terms: Terms & { readonly wait?: number; readonly signal?: unknown; readonly renews?: boolean };
  readonly isGranted: boolean;
  /** When the call began, or when the grant arrived. */
  readonly since: number;
  /** Set for the lock of a `withLock` whose work has gone on asynchronously. */
  block?: Block | undefined;
  /** Only for a call without a holder ID. Calls `visit` in a microtask, at the end of the chain of those who await the call. */
  fromCaller?(visit: () => void): void;
  aborted(reason: unknown): void;
}

/** Awaits the work in a function that belongs to this lock alone, so that a stack trace can tell it from the others. */
export function awaitInBlock<Result>(lock: Claim, work: PromiseLike<Result>): Promise<Result> {
  const block = async (): Promise<Result> => await work;
  lock.block = block;
  return block();
}

let blocksNamed = 0;

/** The client's own grants of one key. */
interface Holding {
  readonly grants: Claim[];
  /** The lowest limit among them. */
  limit: number;
  isReported: boolean;
}

/**
 * Looks for calls that wait behind a lock of their own client, since locked code may have asked for its key again.
 *
 * It refuses one that can never end, because the blocks in its way await it. V8's async stack trace shows who awaits a call. An
 * AsyncLocalStorage would slow every promise of the process, and would also blame a call that a block has only started. A trace is
 * dear, so it is taken only after a pause. Any other call gets a warning in the end, since a handle's release may be anywhere.
 */
export class Nesting {
  readonly alarm = new Reminder((time) => {
    this.ring(time);
  });
  private readonly reported = new WeakSet<Claim>();
  private readonly traced = new WeakSet<Claim>();

  constructor(
    private readonly claims: ReadonlySet<Claim>,
    private readonly alarms: Alarms,
    private readonly log: Log,
  ) {}

  callBegan(time: number): void {
    if (!this.alarm.isSet) {
      this.alarms.set(this.alarm, time + MIN_PAUSE);
    }
  }

  private ring(time: number): void {
    const calls: Claim[] = [];
    this.claims.forEach((claim) => !claim.isGranted && calls.push(claim));
    if (calls.length === 0) {
      return;
    }
    const wanted = new Set(calls.flatMap(({ terms }) => terms.keys));
    const grants = [...this.claims].filter(({ isGranted, terms }) => isGranted && terms.keys.some((key) => wanted.has(key)));
    const olderThan = (age: number, claims: Claim[]): Claim[] => claims.filter(({ since }) => since + age <= time);
    this.refuseNested(olderThan(MIN_PAUSE, calls), grants);
    const holdings = this.byKey(olderThan(SELF_WAIT_TIME, grants));
    for (const { terms } of olderThan(SELF_WAIT_TIME, calls)) {
      for (const [key, holding] of inTheWay(terms, holdings)) {
        if (!holding.isReported) {
          this.report(key, holding);
        }
      }
    }
    this.alarms.set(this.alarm, time + MIN_PAUSE);
  }

  private refuseNested(calls: readonly Claim[], grants: readonly Claim[]): void {
    // A signal may be a limit on the wait, and a fixed lease ends by itself.
    const untraced = calls.filter((call) => call.terms.wait === Infinity && !call.terms.signal && !this.traced.has(call));
    const blocks = this.byKey(grants.filter(({ block, terms }) => block && terms.renews));
    for (const call of untraced) {
      this.traced.add(call);
      const suspects = [...inTheWay(call.terms, blocks).values()].flatMap((holding) => holding.grants);
      if (suspects.some(({ since }) => since <= call.since)) {
        call.fromCaller?.(() => {
          const [key] = inTheWay(call.terms, this.byKey(thoseThatAwait(suspects).filter((grant) => this.claims.has(grant)))).keys();
          if (key !== undefined && this.claims.has(call)) {
            call.aborted(new TypeError(
              `lock ${quote(key)} is already held by the block that this call is in, so it would wait for ever: ` +
                "locks are not re-entrant. Pass the held lock down instead",
            ));
          }
        });
      }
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

/** Returns the grants whose blocks await the running microtask. A trace has only the names of functions, so each block gets its own. */
function thoseThatAwait(grants: readonly Claim[]): Claim[] {
  const byName = new Map([...new Set(grants)].map((grant) => [`withLock ${++blocksNamed}`, grant]));
  byName.forEach(({ block }, value) => Object.defineProperty(block, "name", { value }));
  // The application may format its traces, or cut them short. An assignment would throw under --frozen-intrinsics.
  const prepareStackTrace = (_: Error, sites: NodeJS.CallSite[]): unknown => sites.map((site) => site.getFunctionName());
  const settings = { stackTraceLimit: Infinity, prepareStackTrace };
  const before = Object.keys(settings).map((name): [string, unknown] => [name, Reflect.get(Error, name)]);
  Object.entries(settings).forEach(([name, value]) => Reflect.set(Error, name, value));
  const trace: unknown = new Error().stack;
  before.forEach(([name, value]) => Reflect.set(Error, name, value));
  const names = Array.isArray(trace) ? (trace as string[]) : [];
  const any = names.indexOf("any"); // Promise.any can do without the call
  return names.slice(0, any < 0 ? undefined : any).flatMap((name) => byName.get(name) ?? []);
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
