import { Alarm } from "./alarms.js";
import { jumps, now } from "./clock.js";
import type { Call, Connection } from "./connection.js";
import { ANSWER_TIME, MAX_DURATION, renewalAnswerTime, RETRY_TIME } from "./limits.js";
import type { Pool } from "./pool.js";
import { Level, newRequestNumber, type Operation, type ReplyFrame, type RequestFrame, type Terms } from "./wire.js";

/** Never holds a lock, since tokens start far above it. Releasing it has no effect, and only a leader answers. */
export const PROBE_TOKEN = 1n;
/** The id of an acquire until it is sent. */
export const NO_NUMBER = 0n;

/** A basic request counts whole seconds in 16 bits. */
export const MAX_BASIC_DURATION = 65_535_000;
/** The number of a try has 16 bits. */
const MAX_TRIES = 65_535;

/** Hears how a request has ended. One method is called once, unless the request is cancelled before. */
export interface Requester {
  answered(request: Request, frame: ReplyFrame): void;
  failed(request: Request, error: Error): void;
}

/** Something to ask of the leader. It is sent again until a server decides it or its deadline passes. */
export class Request extends Alarm implements RequestFrame {
  /** The least that a server must offer for it. */
  needs = Level.Basic;
  delay = 0;
  /** For an acquire: when the caller's wait ends. It is undefined for a single try. */
  waitUntil: number | undefined;
  ended = false;
  /** An earlier try may have taken effect. */
  repeated = false;
  tries = 0;

  // About the latest try. The first three are read before its frame can leave.
  sentAt = 0;
  jumpsWhenSent = 0;
  breaksWhenSent = 0;
  wait = 0;
  level = Level.Basic;
  /** Set while it is unanswered. */
  private call: Call | undefined;
  private lateAt = Infinity;
  /** Earlier tries of a renewal, which wait on their connections until this request ends, and are not repeated. */
  private setAside: Request[] | undefined;
  private isSetAside = false;

  constructor(
    private readonly pool: Pool,
    readonly operation: Operation,
    readonly terms: Terms,
    public id: bigint,
    private readonly deadline: number,
    private readonly requester: Requester,
  ) {
    super();
    if (operation === "renew" && terms.lease > MAX_BASIC_DURATION) {
      this.needs = Level.Extended;
    }
  }

  /** Sends the next try, or waits for a connection. */
  submit(): void {
    this.call = undefined;
    if (!this.ended && !this.pool.send(this)) {
      this.pool.alarms.set(this, this.deadline);
    }
  }

  sendOn(connection: Connection): void {
    const time = now();
    const extendedAcquire = this.operation === "acquire" && connection.level > Level.Basic;
    if (extendedAcquire && this.tries === MAX_TRIES) {
      this.withdraw(connection);
    }
    this.sentAt = time;
    this.jumpsWhenSent = jumps(time);
    // Servers list the number of a basic try, and an extended one must be private.
    if (this.operation === "acquire" && this.tries === 0 && (extendedAcquire || this.id === NO_NUMBER)) {
      this.id = newRequestNumber(connection.salt, time, this.jumpsWhenSent);
    }
    this.breaksWhenSent = this.pool.breaks;
    this.level = connection.level;
    this.wait = this.restOfWait(time);
    this.call = connection.send(this, this);
    if (extendedAcquire) {
      this.tries++;
      this.needs = this.needs === Level.Basic ? Level.Extended : this.needs; // only such a try replaces this one
    }
    this.lateAt = time + this.wait + (this.operation === "renew" ? renewalAnswerTime(this.terms.lease) : ANSWER_TIME);
    this.pool.alarms.set(this, Math.min(this.lateAt, this.deadline));
  }

  /** Rounds up, so that the server never gives up before the caller, and a wait never becomes a single try. */
  private restOfWait(time: number): number {
    if (this.waitUntil === undefined) {
      return 0;
    }
    const left = Math.max(this.waitUntil - time, 1);
    if (this.level === Level.Basic) {
      return Math.min(Math.ceil(left / 1000) * 1000, MAX_BASIC_DURATION);
    }
    return left === Infinity ? left : Math.min(Math.ceil(left), MAX_DURATION - 1);
  }

  ring(time: number): void {
    const connection = this.call?.connection;
    if (time >= this.deadline || !connection) {
      this.fail(this.pool.unavailable());
    } else if (this.operation === "renew") {
      this.setCallAside(); // the lease is running, so it cannot wait to learn what became of the connection
      connection.doubt(0);
      this.submit();
    } else {
      // An acquire is repeated only once its connection has ended, since the answers to its tries look alike.
      this.lateAt = time + ANSWER_TIME;
      this.pool.alarms.set(this, Math.min(this.lateAt, this.deadline));
      connection.doubt(1);
    }
  }

  /** Lets a late try's answer still count. Otherwise a server that is always this slow would cost the lock. */
  private setCallAside(): void {
    const { call, sentAt, jumpsWhenSent, breaksWhenSent, level } = this;
    const late = new Request(this.pool, this.operation, this.terms, this.id, this.deadline, {
      answered: (_, frame) => {
        this.cancel();
        this.requester.answered(late, frame);
      },
      failed: () => undefined,
    });
    Object.assign(late, { call, sentAt, jumpsWhenSent, breaksWhenSent, level, isSetAside: true });
    if (call) {
      call.request = late;
    }
    this.call = undefined;
    (this.setAside ??= []).push(late);
  }

  answer(frame: ReplyFrame): void {
    this.call = undefined;
    this.end();
    this.requester.answered(this, frame);
  }

  /** Called when the connection of the latest try has ended. `final` is set if another try cannot help. */
  interrupt(mayHaveTakenEffect: boolean, final: Error | undefined): void {
    this.call = undefined;
    this.repeated ||= mayHaveTakenEffect;
    if (final) {
      this.fail(final);
    } else if (!this.isSetAside) {
      this.submit();
    }
  }

  fail(error: Error): void {
    if (!this.ended) {
      this.cancel();
      this.requester.failed(this, error);
    }
  }

  /** Ends the request without telling the requester. An acquire is undone, so that no key is held for nobody. */
  cancel(): void {
    if (!this.ended) {
      this.end();
      this.pool.forget(this);
      this.withdraw(this.call?.connection);
      this.abandonCall();
    }
  }

  /**
   * Takes an extended acquire out of its queues, or releases its grant. An unanswered try must be withdrawn on its
   * own connection. On any other the withdrawal could arrive first.
   */
  withdraw(connection?: Connection): void {
    if (this.tries > 0) {
      this.tries = 0;
      const withdrawal = new Request(this.pool, "withdraw", this.terms, this.id, now() + RETRY_TIME, this.pool.beginCleanup());
      withdrawal.needs = Level.Extended;
      if (connection?.isOpen) {
        withdrawal.sendOn(connection);
      } else {
        withdrawal.submit();
      }
    }
  }

  private abandonCall(): void {
    const { call } = this;
    this.call = undefined;
    call?.connection.abandon(call);
  }

  private end(): void {
    this.ended = true;
    this.pool.alarms.cancel(this);
    this.setAside?.forEach((late) => {
      late.cancel();
    });
  }
}
