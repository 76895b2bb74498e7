import { Reminder } from "./alarms.js";
import type { Wish } from "./arguments.js";
import { jumps, now } from "./clock.js";
import { longWait, planConfirmation } from "./confirmation.js";
import type { Connection } from "./connection.js";
import { ClientClosedError, LockHeldError, LockLostError, PermissionError, ServerBusyError, UnavailableError, waitingPeriodError } from "./errors.js";
import { Lease } from "./lease.js";
import { backoff, guaranteedPart, jitter, renewalAnswerTime } from "./limits.js";
import { exceededLimit } from "./maxlease.js";
import type { Activity, Pool } from "./pool.js";
import { quote } from "./quoting.js";
import { Renewals } from "./renewals.js";
import { NO_NUMBER, Request, type Requester } from "./request.js";
import { type AbortListener, listen, stopListening } from "./signals.js";
import { Level, Reply, type ReplyFrame } from "./wire.js";

/** Servers before release 1.2.0 deny a key by ending the wait at once. This is the shortest wait for which that shows. */
const MIN_WAIT_FOR_DENIAL = 500;

/** Waits for a lock whose lease has most of its time left. */
export function acquire(pool: Pool, wish: Wish): Promise<Lease> {
  return new Promise((resolve, reject) => {
    wish.signal?.throwIfAborted();
    if (pool.closing) {
      throw new ClientClosedError();
    }
    new Acquisition(pool, wish, resolve, reject).begin();
  });
}

/** One call's way to a lock. It takes turns in the queue until one ends with a usable grant, or its wait is over. */
class Acquisition implements Activity, Requester, AbortListener {
  readonly isGranted = false;
  readonly since = now();
  private readonly waitUntil: number;
  /** Dials, retries and the renewal of a late grant all count against this. */
  private readonly deadline: number;
  private request: Request | undefined;
  /** Set while a grant is not yet the caller's. */
  private grant: ReplyFrame | undefined;
  private grantArrivedAt = 0;
  private grantArrivedOn: Connection | undefined;
  private renewals: Renewals | undefined;
  private pause: Reminder | undefined;
  private pauses = 0;

  constructor(
    private readonly pool: Pool,
    private readonly wish: Wish,
    private readonly resolve: (lease: Lease) => void,
    private readonly reject: (reason: unknown) => void,
  ) {
    this.waitUntil = this.since + wish.wait;
    this.deadline = this.waitUntil + pool.leaderTimeout;
  }

  get terms(): Wish {
    return this.wish;
  }

  begin(): void {
    this.pool.activities.add(this);
    this.pool.alarms.keepAlive();
    this.pool.nesting.callBegan(this.since);
    listen(this.wish.signal, this);
    this.queue();
  }

  private queue(): void {
    const request = (this.request = new Request(this.pool, "acquire", this.wish, NO_NUMBER, this.deadline, this));
    request.needs = this.wish.needs;
    request.waitUntil = this.wish.wait > 0 ? this.waitUntil : undefined;
    request.submit();
  }

  answered(request: Request, frame: ReplyFrame): void {
    const time = now();
    const jumped = jumps(time);
    const age = time - request.sentAt + jumped - request.jumpsWhenSent;
    if (frame.reply === Reply.Acquired) {
      this.grant = frame;
      this.grantArrivedAt = time;
      this.grantArrivedOn = request.connection;
      this.grantArrivedOn?.grantArrived();
    }
    this.renewals?.cancel();
    const { grant, wish } = this;
    if (!grant) {
      this.refused(request, frame, time);
    } else if (frame === grant && age > longWait(wish, request.lease)) {
      // The lease must be assumed to have begun when the request was sent, so after a long wait little of it is left.
      this.renewals = new Renewals(this.pool, wish, grant.token, this);
      this.renewals.answerTime = renewalAnswerTime(request.lease);
      this.renewals.sendForCaller(Math.min(time + this.pool.leaderTimeout, this.deadline));
    } else if (frame.reply === Reply.NotHeld || age >= guaranteedPart(request.lease)) {
      this.queueAgainOr(new LockLostError(wish.keys[0], frame.reply === Reply.NotHeld ? "not-held" : "not-renewed"));
    } else {
      const confirmation = frame === grant ? planConfirmation(wish, age, time + jumped) : undefined;
      this.resolve(new Lease(this.pool, wish, grant, request, this.grantArrivedAt, this.grantArrivedOn, confirmation));
      this.end();
    }
  }

  private refused(request: Request, frame: ReplyFrame, time: number): void {
    const key = frame.text || this.wish.keys[0];
    const endedEarly = time - request.sentAt < request.wait / 2;
    const looksDenied = endedEarly && request.wait >= MIN_WAIT_FOR_DENIAL && request.level < Level.Detailed;
    if (frame.reply === Reply.Busy) {
      this.outwaitBusyServer(request, time);
    } else if (frame.denied || (looksDenied && this.pool.credentials.secret.length > 0)) {
      this.aborted(new PermissionError(`the secret has no right to lock ${quote(this.wish.keys.join(" "))}`));
    } else if (!endedEarly && request.sentAt + request.wait < this.waitUntil && request.wait > 0) {
      this.queue(); // the protocol could not express the whole wait
    } else if (frame.grantsInMs !== undefined) {
      const error = waitingPeriodError(key, "was not granted", frame.grantsInMs);
      this.pool.log.refusedInWaitingPeriod(key, error);
      this.aborted(error);
    } else {
      this.aborted(new LockHeldError(key, frame.holder));
    }
  }

  private outwaitBusyServer(request: Request, time: number): void {
    if (request.tries > 1) {
      request.withdraw(); // the server has refused this try, but may still have an earlier one
    }
    const tooLong = exceededLimit(request);
    if (tooLong) {
      this.aborted(tooLong);
      return;
    }
    const error = new ServerBusyError("a quota or the server's limit on keys, waiters or requests is reached");
    if (time >= this.waitUntil) {
      this.aborted(error);
      return;
    }
    this.pool.log.trouble("trying again", error);
    this.pause = new Reminder(() => {
      this.queueAgainOr(error);
    });
    this.pool.alarms.set(this.pause, Math.min(time + backoff(++this.pauses) * jitter(), this.waitUntil));
  }

  failed(_: Request, error: Error): void {
    if (this.grant && error instanceof UnavailableError) {
      this.queueAgainOr(error);
    } else {
      this.aborted(error);
    }
  }

  private queueAgainOr(error: Error): void {
    if (now() < this.waitUntil) {
      this.giveBackGrant();
      this.queue();
    } else {
      this.aborted(error);
    }
  }

  private giveBackGrant(): void {
    if (this.grant) {
      this.renewals?.cancel();
      this.pool.backlog.release(this.wish, this.grant.token, this.grantArrivedOn);
      this.grant = undefined;
    }
  }

  aborted(reason: unknown): void {
    this.request?.cancel();
    this.giveBackGrant();
    this.end();
    this.reject(reason);
  }

  clientClosed(): void {
    this.aborted(new ClientClosedError());
  }

  recheck(): void {
    // There is no lock yet, and the request finds its own way to the next connection.
  }

  private end(): void {
    if (this.pause) {
      this.pool.alarms.cancel(this.pause);
    }
    stopListening(this.wish.signal, this);
    if (this.pool.activities.delete(this)) {
      this.pool.alarms.letExit();
    }
  }
}
