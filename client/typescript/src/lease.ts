import { inspect } from "node:util";
import { Alarm } from "./alarms.js";
import { checkDuration, type Wish } from "./arguments.js";
import { jumps, now } from "./clock.js";
import type { Connection } from "./connection.js";
import { ClientClosedError, LockLostError, type LossReason } from "./errors.js";
import type { Held } from "./held.js";
import { guaranteedPart, MAX_DURATION, renewalAnswerTime, RETRY_TIME } from "./limits.js";
import type { Activity, Pool } from "./pool.js";
import { escapeUnprintable, quote } from "./quoting.js";
import { Renewals } from "./renewals.js";
import { newProbe, type Request, type Requester } from "./request.js";
import { type AbortListener, listen, stopListening } from "./signals.js";
import { Level, Reply, type ReplyFrame } from "./wire.js";

/** Renewals fall due on a common beat, so that locks of all ages share their wake-ups and writes. */
const BEATS_PER_LEASE = 30;

const UNLESS_REPEATED = "it ends with its lease, unless a later try reaches a server";

/** A granted lock. It knows its deadline, renews itself, and remembers why it ended. */
export class Lease extends Alarm implements Held, Activity, Requester, AbortListener {
  readonly token: bigint;
  readonly place: number | undefined;

  // The pool leads to the secret, so nothing that prints or serialises a lock may reach it.
  readonly #pool: Pool;
  readonly #wish: Wish;
  readonly #arrivedAt: number;
  /** The connection that brought the grant. It must stay open until a server no longer has the grant. */
  #arrivedOn: Connection | undefined;
  /** The latest acquire or renewal that a server has confirmed. The lease counts from when it was sent. */
  #confirmed: Request;
  #renewals: Renewals | undefined;
  /** Set while only a jump of the wall clock says that the lease is over: when to stop waiting for a server's word. */
  #doubtUntil: number | undefined;
  #whenDoubtEnds: (() => void) | undefined;
  /** Why the lock has ended. Once it is set, no late answer revives the lock. */
  #ending: LossReason | undefined;
  #lastError: Error | undefined;
  #error: LockLostError | undefined;
  #controller: AbortController | undefined;
  #release: Promise<void> | undefined;

  constructor(pool: Pool, wish: Wish, grant: ReplyFrame, confirmed: Request, arrivedAt: number, arrivedOn: Connection | undefined) {
    super();
    this.token = grant.token;
    this.place = wish.limit === 0 || wish.keys.length > 1 ? undefined : grant.place;
    this.#pool = pool;
    this.#wish = wish;
    this.#arrivedAt = arrivedAt;
    this.#arrivedOn = arrivedOn;
    this.#confirmed = confirmed;
    pool.activities.add(this);
    pool.alarms.keepAlive();
    this.ring(now());
  }

  get key(): string {
    return this.#wish.keys[0];
  }

  get keys(): readonly string[] {
    return [...this.#wish.keys];
  }

  get remainingMs(): number {
    return this.#left(now());
  }

  get valid(): boolean {
    return this.#left(now()) > 0;
  }

  check(): void {
    if (!this.valid) {
      throw this.#whyNotValid();
    }
  }

  /** Made on demand, because an AbortController costs as much as the rest of a lock. */
  get signal(): AbortSignal {
    this.#left(now());
    if (!this.#controller) {
      const { signal } = this.#wish;
      this.#controller = new AbortController();
      if (this.#ending) {
        this.aborted(this.#whyNotValid());
      } else if (signal?.aborted) {
        this.aborted(signal.reason);
      } else if (this.#pool.closing) {
        this.aborted(new ClientClosedError());
      } else {
        listen(signal, this);
      }
    }
    return this.#controller.signal;
  }

  aborted(reason: unknown): void {
    const controller = this.#controller;
    controller?.abort(reason);
  }

  /** The deadline by the monotonic clock alone. */
  get #until(): number {
    return this.#confirmed.sentAt + guaranteedPart(this.#wish.lease);
  }

  /** Returns what is left of the lease, and ends the lock if that is nothing. */
  #left(time: number): number {
    if (this.#ending) {
      return 0;
    }
    const left = this.#until - time - (jumps(time) - this.#confirmed.jumpsWhenSent);
    if (left > 0) {
      return left;
    }
    if (time >= this.#until) {
      this.#expire("not-renewed");
    } else if (this.#doubtUntil === undefined) {
      this.#doubtUntil = time + renewalAnswerTime(this.#wish.lease);
      this.#pool.alarms.set(this, time);
    } else if (time >= this.#doubtUntil) {
      this.#expire("clock-jump");
    }
    return 0;
  }

  #expire(reason: LossReason): void {
    const pool = this.#pool;
    if (pool.closing) {
      this.#end("closed");
    } else if (this.#renewals?.isUnderWay) {
      // A server takes a second to refuse a secret, and the latest renewal may not have waited that long.
      this.#lastError = pool.refusal ?? this.#renewals.setback ?? pool.unavailable();
      this.#end(pool.refusal ? "secret-refused" : "no-answer");
    } else {
      this.#end(reason);
    }
  }

  #end(reason: LossReason): void {
    this.#ending = reason;
    this.#stopRenewing();
    this.#pool.alarms.cancel(this);
    this.#whenDoubtEnds?.();
    if (this.#controller) {
      stopListening(this.#wish.signal, this);
      // The application's listeners must not run in the middle of the client's work, but `check` already throws.
      void Promise.resolve().then(() => {
        this.aborted(this.#whyNotValid());
      });
    }
  }

  #stopRenewing(): void {
    if (this.#pool.activities.delete(this)) {
      this.#pool.alarms.letExit();
    }
    this.#renewals?.cancel();
  }

  #whyNotValid(): LockLostError {
    if (!this.#ending) {
      return new LockLostError(this.key, "clock-jump");
    }
    return (this.#error ??= new LockLostError(this.key, this.#ending, this.#lastError));
  }

  /** Starts a renewal if one is due, and sets the alarm for what is due next. */
  ring(time: number): void {
    this.#left(time);
    if (this.#ending) {
      return;
    }
    let next = Math.min(this.#until, this.#doubtUntil ?? Infinity);
    if (!this.#renewals?.isUnderWay && !this.#pool.closing) {
      const due = this.#renewalDue(time);
      if (due <= time) {
        this.#renewals ??= new Renewals(this.#pool, this.#wish, this.token, this);
        this.#renewals.sendInBackground(time + this.#left(time));
      } else {
        next = Math.min(next, due);
      }
    }
    this.#pool.alarms.set(this, next);
  }

  #renewalDue(time: number): number {
    const { sentAt, breaksWhenSent, jumpsWhenSent } = this.#confirmed;
    if (breaksWhenSent !== this.#pool.breaks || jumpsWhenSent !== jumps(time)) {
      return time;
    }
    const due = sentAt + this.#wish.lease / 3;
    return due - (due % (this.#wish.lease / BEATS_PER_LEASE));
  }

  recheck(time: number): void {
    this.ring(time);
  }

  answered(renewal: Request, frame: ReplyFrame): void {
    if (this.#ending) {
      return;
    }
    if (frame.reply === Reply.NotHeld) {
      this.#arrivedOn?.grantEnded(now());
      this.#arrivedOn = undefined;
      this.#end("not-held");
      return;
    }
    this.#confirmed = renewal;
    this.#doubtUntil = undefined;
    this.ring(now());
    this.#whenDoubtEnds?.();
  }

  failed(): void {
    // Only closing the client ends a renewal in the background, and `clientClosed` has seen to that.
  }

  clientClosed(): void {
    this.#stopRenewing();
    this.aborted(new ClientClosedError());
  }

  /** The error for a lock that has ended against its holder's will, and otherwise undefined. */
  get loss(): LockLostError | undefined {
    return this.#ending && this.#ending !== "released" ? this.#whyNotValid() : undefined;
  }

  /** Releases the lock unless that has been done. It never rejects: see `loss`. */
  finish(delay = this.#restOfAtLeast()): Promise<void> {
    return (this.#release ??= this.valid || this.#ending ? this.#sendRelease(delay) : this.#releaseAfterDoubt(delay));
  }

  async release(): Promise<void> {
    await this.#releaseOnce(this.#restOfAtLeast());
  }

  async releaseAfter(delayMs: number): Promise<void> {
    const delay = checkDuration("delayMs", delayMs, 0);
    if (delay > 0 && this.#confirmed.level < Level.Detailed && !this.#release) {
      // The server may have been upgraded since. If not, the lock must stay as it is.
      this.#pool.alarms.keepAlive(); // a lock that is lost no longer does so
      await new Promise((resolve, reject) => {
        const probe = newProbe(this.#pool, this.#wish, now() + RETRY_TIME, {
          answered: resolve,
          failed: (_, error) => {
            reject(error);
          },
        });
        probe.needs = Level.Detailed;
        probe.submit();
      }).finally(() => {
        this.#pool.alarms.letExit();
      });
    }
    await this.#releaseOnce(delay);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  async #releaseOnce(delay: number): Promise<void> {
    const first = !this.#release;
    await this.finish(delay);
    const { loss } = this;
    if (first && loss) {
      throw loss;
    }
  }

  /** Returns the delay that keeps the key for as long as `atLeastMs` asks, even if the clocks drift. */
  #restOfAtLeast(): number {
    const { atLeast } = this.#wish;
    if (atLeast === 0) {
      return 0;
    }
    const drift = atLeast - guaranteedPart(atLeast);
    return Math.min(Math.max(Math.ceil(this.#arrivedAt + atLeast + drift - now()), 0), MAX_DURATION);
  }

  /** Waits until a server has said whether the jump of the wall clock has cost the lock. */
  async settleDoubt(): Promise<void> {
    while (!this.valid && !this.#ending) {
      const earlier = this.#whenDoubtEnds;
      await new Promise<void>((resolve) => {
        this.#whenDoubtEnds = () => {
          this.#whenDoubtEnds = undefined;
          earlier?.();
          resolve();
        };
      });
    }
  }

  async #releaseAfterDoubt(delay: number): Promise<void> {
    this.#pool.alarms.keepAlive(); // a closed client no longer does so for its locks
    await this.settleDoubt();
    this.#pool.alarms.letExit();
    await this.#sendRelease(delay);
  }

  #sendRelease(delay: number): Promise<void> {
    const pool = this.#pool;
    const wasValid = !this.#ending;
    if (wasValid) {
      this.#end("released"); // a deadline that passes from here on is no loss
    } else if (delay === 0) {
      // Probably no server answers, and the caller should learn of the loss now.
      if (this.#ending !== "not-held") {
        pool.backlog.release(this.#wish, this.token, this.#arrivedOn);
      }
      return Promise.resolve();
    }
    return new Promise((resolve) => {
      pool.backlog.release(this.#wish, this.token, this.#arrivedOn, delay, {
        answered: (request, { reply }) => {
          // "Not held" proves nothing if an earlier try may have worked, or if the lease has run out on the way.
          if (reply === Reply.NotHeld && wasValid && !request.repeated && now() < this.#until) {
            this.#ending = "not-held";
            this.#error = undefined;
          }
          resolve();
        },
        failed: (_, error) => {
          if (delay > 0) {
            pool.log.warn(`could not keep ${quote(this.key)} for the time asked; ${UNLESS_REPEATED}: ${error.message}`);
          } else {
            pool.log.trouble(`could not release a lock; ${UNLESS_REPEATED}`, error);
          }
          resolve();
        },
      });
    });
  }

  /** Has the token as a string, since JSON has no bigint. */
  toJSON(): object {
    return { keys: this.keys, token: String(this.token), place: this.place };
  }

  [inspect.custom](): string {
    return `Held ${escapeUnprintable(inspect({ keys: this.keys, token: this.token, place: this.place, valid: this.valid }))}`;
  }
}
