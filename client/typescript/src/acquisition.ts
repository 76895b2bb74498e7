import type { Wish } from "./arguments.js";
import { jumps, now } from "./clock.js";
import { longWait, planConfirmation } from "./confirmation.js";
import type { Connection } from "./connection.js";
import { LockLostError, UnavailableError } from "./errors.js";
import { Lease } from "./lease.js";
import { guaranteedPart, renewalAnswerTime } from "./limits.js";
import type { Pool } from "./pool.js";
import { Queueing } from "./queueing.js";
import { Renewals } from "./renewals.js";
import type { Request } from "./request.js";
import { Reply, type ReplyFrame } from "./wire.js";

/** Waits for a lock whose lease has most of its time left. */
export function acquire(pool: Pool, wish: Wish): Promise<Lease> {
  return new Promise((resolve, reject) => {
    new Acquisition(pool, wish, resolve, reject).begin();
  });
}

/** One call's way to a lock. If a grant turns out to be of no use, it queues again. */
class Acquisition extends Queueing {
  /** Set while a grant is not yet the caller's. */
  private grant: ReplyFrame | undefined;
  /** The wish with only the keys of that grant, which for a pool are fewer. */
  private granted: Wish;
  private grantArrivedAt = 0;
  private grantArrivedOn: Connection | undefined;
  private renewals: Renewals | undefined;

  constructor(
    pool: Pool,
    wish: Wish,
    private resolve: (lease: Lease | Promise<Lease>) => void,
    reject: (reason: unknown) => void,
  ) {
    super(pool, wish, reject);
    this.granted = wish;
  }

  answered(request: Request, frame: ReplyFrame): void {
    const time = now();
    const jumped = jumps(time);
    const age = time - request.sentAt + jumped - request.jumpsWhenSent;
    if (frame.reply === Reply.Acquired || frame.receipt) {
      this.grant = frame;
      this.granted = frame.receipt ? { ...this.wish, keys: frame.receipt.keys } : this.wish;
      this.grantArrivedAt = time;
      this.grantArrivedOn = request.connection;
      this.grantArrivedOn?.grantArrived();
    }
    this.renewals?.cancel();
    const { grant, granted: wish } = this;
    if (!grant) {
      this.refused(request, frame, time);
    } else if (frame === grant && age > longWait(wish, request.lease)) {
      // The lease must be assumed to have begun when the request was sent, so after a long wait little of it is left.
      this.renewals = new Renewals(this.pool, wish, grant.token, this);
      this.renewals.answerTime = renewalAnswerTime(request.lease);
      this.renewals.sendForCaller(this.deadline);
    } else if (frame.reply === Reply.NotHeld || age >= guaranteedPart(request.lease)) {
      this.queueAgainOr(new LockLostError(wish.keys[0], frame.reply === Reply.NotHeld ? "not-held" : "not-renewed"));
    } else {
      const confirmation = frame === grant ? planConfirmation(wish, age, time + jumped) : undefined;
      this.resolve(new Lease(this.pool, wish, grant, request, this.grantArrivedAt, this.grantArrivedOn, confirmation));
      this.end();
    }
  }

  failed(_: Request, error: Error): void {
    if (this.grant && error instanceof UnavailableError) {
      this.queueAgainOr(error);
    } else {
      this.aborted(error);
    }
  }

  /** Resolves the caller's promise with one of its own, which calls `visit` and then stands for the rest of the call. */
  fromCaller(visit: () => void): void {
    const { resolve } = this;
    const rest = new Promise<Lease>((resolveRest, rejectRest) => {
      this.resolve = resolveRest;
      this.reject = rejectRest;
    });
    // The caller's promise begins to follow this one a microtask later.
    resolve(Promise.resolve().then().then(visit).then(() => rest));
    rest.catch(() => undefined); // `visit` may reject it before anything follows it
  }

  protected giveBackGrant(): void {
    if (this.grant) {
      this.renewals?.cancel();
      this.pool.backlog.release(this.granted, this.grant.token, this.grantArrivedOn);
      this.grant = undefined;
    }
  }
}
