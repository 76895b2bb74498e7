import { renewalAnswerTime } from "./limits.js";
import { type Dispatcher, Request, type Requester } from "./request.js";
import { ANSWER_TIME } from "./timers.js";
import type { ReplyFrame, Terms } from "./wire.js";

/**
 * The unanswered renewals of one grant. One that is late stays where it is, and another is sent, since the lease is
 * running. The requester hears of each answer that is to a later renewal than the answers before.
 * The probes of a ping are repeated in the same way.
 */
export class Renewals implements Requester {
  operation: "renew" | "release" = "renew";
  /** How long an answer may take before it is late. */
  answerTime: number;
  /** See `Request.leaseAt`. */
  leaseAt: ((time: number) => number) | undefined;
  /** The oldest comes first. */
  private unanswered: Request[] = [];
  /** The one that is repeated until a server decides it, or until it is late. */
  private latest: Request | undefined;
  private deadline = Infinity;
  private leaseEnd: Request["leaseEnd"];
  private rank = 0;

  constructor(
    private readonly dispatcher: Dispatcher,
    private readonly terms: Terms,
    private readonly token: bigint,
    private readonly requester: Requester,
  ) {
    this.answerTime = renewalAnswerTime(terms.lease);
  }

  /** Whether no renewal has been answered since one was last asked for. */
  get isUnderWay(): boolean {
    return this.latest !== undefined;
  }

  get setback(): Error | undefined {
    return this.latest?.setback;
  }

  sendForCaller(deadline: number): void {
    this.deadline = deadline;
    this.send();
  }

  sendInBackground(leaseEnd: number, rank: number): void {
    this.leaseEnd = () => leaseEnd;
    this.rank = rank;
    this.send();
  }

  /**
   * A lost lock is in no hurry, or the search would dial without a pause, and a short lease would open five connections a second for as
   * long as a server stalls. It goes after the locks that can still be saved.
   */
  sendBeyondDeadline(lease: number): void {
    this.answerTime = ANSWER_TIME;
    this.leaseEnd = (time) => time + lease;
    this.rank = Number.MAX_VALUE;
    this.send();
  }

  private send(): void {
    const request = new Request(this.dispatcher, this.operation, this.terms, this.token, this.deadline, this);
    request.answerTime = this.answerTime;
    request.leaseAt = this.leaseAt;
    request.background = this.leaseEnd !== undefined;
    request.leaseEnd = this.leaseEnd;
    request.rank = this.rank;
    this.unanswered = this.unanswered.filter(({ ended }) => !ended);
    this.unanswered.push(request);
    this.latest = request;
    request.submit();
  }

  late(request: Request): void {
    if (request === this.latest) {
      request.repeats = false;
      this.send();
      if (request !== this.unanswered[0]) {
        request.stopAwaiting(); // or a long stall would collect a connection for each
      }
    }
  }

  answered(request: Request, frame: ReplyFrame): void {
    this.latest = undefined;
    for (const other of this.unanswered) {
      other.repeats = false;
      if (!other.isSent || other.sentAt <= request.sentAt) {
        other.cancel();
      }
    }
    this.requester.answered(request, frame);
  }

  turnedDown(error: Error): void {
    this.requester.turnedDown?.(error);
  }

  failed(request: Request, error: Error): void {
    this.cancel();
    this.requester.failed(request, error);
  }

  cancel(): void {
    this.latest = undefined;
    for (const request of this.unanswered.splice(0)) {
      request.cancel();
    }
  }
}
