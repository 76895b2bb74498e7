import { Alarm, Reminder } from "./alarms.js";
import { now } from "./clock.js";
import { asError, AuthenticationError, ProtocolError } from "./errors.js";
import { DIAL_TIMEOUT, LINGER_TIME } from "./limits.js";
import type { Pool } from "./pool.js";
import { PROBE_TOKEN, type Request } from "./request.js";
import type { Endpoint } from "./servers.js";
import { type Receiver, Transport } from "./transport.js";
import { answerChallenge, Level, MAX_REPLY_BYTES, NEWLINE, readReply, Reply } from "./wire.js";
import type { Operation, ReplyFrame, RequestFrame, Salt, Terms } from "./wire.js";

/** Servers send a keep-alive after 10 s of silence, so 25 s without a byte mean a dead connection. */
const KEEP_ALIVE_EVERY = 6250;
const MAX_SILENT_PERIODS = 4;
/** Servers refuse a wrong secret after 1 s, and say the same when they have waited 10 s for a stalled handshake. */
const STALLED_HANDSHAKE_AGE = 5000;

/** One try of a request: one frame on one connection. */
export interface Call {
  readonly connection: Connection;
  readonly frame: RequestFrame;
  /** Undefined if nobody waits for the answer. */
  request: Request | undefined;
  /** The next unanswered call whose answer will look the same. */
  next: Call | undefined;
}

/** The server does not lead, but the one at `address` does. */
export class Redirect extends Error {
  constructor(readonly address: string) {
    super(`it says that the leader is ${address}`);
  }
}

/**
 * One connection to one server. It matches answers to calls and repeats nothing. It goes through these phases, never
 * backwards, and can end in any of them:
 *
 * - dialling: until it has answered the challenge.
 * - open: the pool may send requests here.
 * - retired: new requests go elsewhere. It stays while anybody waits for an answer, since closing it would cost waiters
 *   their positions.
 * - lingering: its sending side is closed, which is the only way to take a basic acquire out of its queue. It still
 *   reads, because a grant may be under way.
 */
export class Connection extends Alarm implements Receiver {
  level = Level.Basic;
  salt: Salt = [0, 0];
  phase: "dialling" | "open" | "retired" | "lingering" | "ended" = "dialling";
  /** Whether the server has decided a request here. */
  answered = false;
  /** Those of the latest request, which give a probe a key that the secret may use. */
  lastTerms: Terms | undefined;

  private readonly transport: Transport;
  private readonly secret: Buffer;
  private readonly dialledAt = now();
  // The unanswered calls, by the number that their answers will echo.
  private readonly acquires = new Map<bigint, Call>();
  private readonly withdrawals = new Map<bigint, Call>();
  private readonly byToken = new Map<bigint, Call>();
  private unanswered = 0;
  private awaited = 0;
  /** Basic acquires that nobody waits for. They are still in their queues, since they cannot be withdrawn. */
  private strays = 0;
  private silentPeriods = 0;
  private inDoubt = false;
  private readonly probeOverdue = new Reminder(() => {
    this.end(silence());
  });

  constructor(
    private readonly pool: Pool,
    readonly endpoint: Endpoint,
  ) {
    super();
    pool.credentials.reload();
    this.secret = pool.credentials.secret;
    this.transport = new Transport(endpoint, pool.credentials.tls, this);
    pool.alarms.set(this, this.dialledAt + DIAL_TIMEOUT);
  }

  /** Whether frames can be sent. */
  get isOpen(): boolean {
    return this.phase === "open" || this.phase === "retired";
  }

  send(frame: RequestFrame, request?: Request): Call {
    const call: Call = { connection: this, frame, request, next: undefined };
    const calls = this.callsFor(frame.operation);
    let last = calls.get(frame.id);
    if (last) {
      while (last.next) {
        last = last.next;
      }
      last.next = call;
    } else {
      calls.set(frame.id, call);
    }
    this.unanswered++;
    this.awaited += request ? 1 : 0;
    this.lastTerms = frame.terms;
    this.transport.writeFrame(frame, this.level);
    return call;
  }

  private callsFor(operation: Operation): Map<bigint, Call> {
    return operation === "acquire" ? this.acquires : operation === "withdraw" ? this.withdrawals : this.byToken;
  }

  abandon(call: Call): void {
    call.request = undefined;
    this.awaited--;
    if (this.phase !== "ended" && this.level === Level.Basic && call.frame.operation === "acquire") {
      this.countStrays(1);
    }
    this.closeIfUseless();
  }

  /** A stray counts as a cleanup, since a grant to it must still be released. */
  private countStrays(change: number): void {
    this.strays += change;
    this.pool.countCleanups(change);
  }

  /** Takes note of a late answer. `lateCalls` is how many of the awaited calls would rather be sent elsewhere. */
  doubt(lateCalls: number): void {
    if (!this.isOpen) {
      return;
    }
    if (this.awaited <= lateCalls && this.strays === 0) {
      this.end(silence());
    } else if (!this.inDoubt) {
      this.inDoubt = true;
      this.retire(silence());
      this.pool.compare(this);
    }
  }

  /**
   * Ends the connection unless its server answers a probe in time. One without requests has none to lose. Returns
   * whether it has sent a probe.
   */
  challenge(limit: number): boolean {
    if (!this.isOpen || !this.lastTerms || this.probeOverdue.heapIndex >= 0) {
      return false;
    }
    this.send({ operation: "release", terms: this.lastTerms, id: PROBE_TOKEN, wait: 0, delay: 0, tries: 0 });
    this.pool.alarms.set(this.probeOverdue, now() + limit);
    return true;
  }

  /** Lifts the time limit of `challenge`. */
  dropChallenge(): void {
    this.pool.alarms.cancel(this.probeOverdue);
  }

  private retire(failure?: Error): void {
    if (this.phase === "open") {
      this.phase = "retired";
      this.pool.drop(this, failure);
    }
  }

  private closeIfUseless(): void {
    if (this.awaited > 0 || !this.isOpen) {
      return;
    }
    if (this.strays > 0) {
      this.retire();
      this.phase = "lingering";
      this.transport.finish();
      this.pool.alarms.set(this, now() + LINGER_TIME);
    } else if (this.phase === "retired") {
      this.end();
    }
  }

  ring(time: number): void {
    if (this.phase === "dialling") {
      this.end(new Error(`could not connect within ${DIAL_TIMEOUT / 1000} s`));
    } else if (this.phase === "lingering" || ++this.silentPeriods > MAX_SILENT_PERIODS) {
      this.end(silence());
    } else {
      this.transport.writeLine("\n");
      this.pool.alarms.set(this, time + KEEP_ALIVE_EVERY);
    }
  }

  receive(data: Buffer, end: number): number {
    let at = 0;
    this.silentPeriods = 0;
    try {
      if (this.phase === "dialling") {
        at = this.greet(data.toString("latin1", 0, end));
      }
      while (at < end && this.phase !== "ended" && this.phase !== "dialling") {
        const frame = readReply(data, at, end);
        if (!frame) {
          break;
        }
        at = frame.end;
        this.handle(frame);
      }
    } catch (error) {
      this.end(asError(error));
    }
    return at;
  }

  private greet(text: string): number {
    const length = text.indexOf(String.fromCharCode(NEWLINE));
    if (length < 0) {
      if (text.length > MAX_REPLY_BYTES) {
        throw new ProtocolError("unexpected greeting; is this the lock server's port?");
      }
      return 0;
    }
    const { answer, level, salt } = answerChallenge(text.slice(0, length), this.secret);
    this.transport.writeLine(answer);
    this.level = level;
    this.salt = salt;
    this.phase = "open";
    this.pool.alarms.set(this, now() + KEEP_ALIVE_EVERY);
    this.pool.opened(this);
    return length + 1;
  }

  private handle(frame: ReplyFrame): void {
    switch (frame.reply) {
      case Reply.KeepAlive:
        return;
      case Reply.Leader:
        this.pool.followLeader(frame.text);
        return;
      case Reply.Moved:
        this.end(new Redirect(frame.text));
        return;
      case Reply.Error:
        this.end(this.errorFor(frame.text));
        return;
      case Reply.Withdrawn:
        this.deliver(this.withdrawals, frame);
        return;
      case Reply.Released:
      case Reply.Renewed:
      case Reply.NotHeld:
        this.deliver(this.byToken, frame);
        return;
      default:
        this.deliver(this.acquires, frame);
    }
  }

  private errorFor(reason: string): Error {
    switch (reason) {
      case "no_leader":
        return new Error("the cluster has no leader");
      case "not_active":
        return new Error("the server is shutting down");
      case "auth_failed":
        if (!this.answered && now() - this.dialledAt >= STALLED_HANDSHAKE_AGE) {
          return new Error("the handshake stalled");
        }
        return this.pool.credentials.refuse(this.secret)
          ? new Error("the secret was refused, but its file offers another")
          : new AuthenticationError("authentication failed: the server expects another secret, or none");
      default:
        return new ProtocolError(`the server reported ${JSON.stringify(reason)}`);
    }
  }

  private deliver(calls: Map<bigint, Call>, frame: ReplyFrame): void {
    const call = calls.get(frame.id);
    if (!call || (frame.reply === Reply.Released && call.frame.operation === "renew")) {
      throw new ProtocolError(`the server sent ${String.fromCharCode(frame.reply)}, which answers no request`);
    }
    if (call.next) {
      calls.set(frame.id, call.next);
    } else {
      calls.delete(frame.id);
    }
    this.unanswered--;
    this.answered = true;
    this.pool.heardFrom(this);
    if (call.request) {
      this.awaited--;
      call.request.answer(frame);
    } else if (calls === this.acquires && this.level === Level.Basic) {
      if (frame.reply === Reply.Acquired) {
        this.pool.giveBack(call.frame.terms, frame.token);
      }
      this.countStrays(-1);
    } else if (frame.id === PROBE_TOKEN) {
      this.inDoubt = false;
      this.dropChallenge();
    }
    this.closeIfUseless();
  }

  /** Closes the socket and hands the unanswered requests back. Without a cause, the server is not to blame. */
  end(cause?: Error): void {
    if (this.phase === "ended") {
      return;
    }
    this.phase = "ended";
    this.pool.alarms.cancel(this);
    this.pool.alarms.cancel(this.probeOverdue);
    this.transport.close(this.unanswered > 0);
    this.pool.drop(this, cause);
    // A redirect does not say which request it is for, so it vouches only for a single one.
    const hadNoEffect = cause instanceof AuthenticationError || (cause instanceof Redirect && this.unanswered === 1);
    const final = cause instanceof AuthenticationError || cause instanceof ProtocolError ? cause : undefined;
    for (const calls of [this.byToken, this.withdrawals, this.acquires]) {
      for (let call of calls.values() as Iterable<Call | undefined>) {
        for (; call; call = call.next) {
          call.request?.interrupt(!hadNoEffect, final);
        }
      }
      calls.clear();
    }
    this.pool.ended(this);
    this.countStrays(-this.strays);
  }
}

function silence(): Error {
  return new Error("the server stopped responding");
}
