import { Reminder } from "./alarms.js";
import { now } from "./clock.js";
import type { Cluster } from "./cluster.js";
import type { Connection } from "./connection.js";
import { UnavailableError, UnsupportedError } from "./errors.js";
import { type Dispatcher, newProbe, type Request, take } from "./request.js";
import type { Search } from "./search.js";
import { RETRY_TIME } from "./timers.js";
import { Level, type Terms } from "./wire.js";

/** How often a server that lacks features is dialled again, to see whether it has been upgraded. */
const CHECK_EVERY = 60_000;
/** Follows a check that has settled nothing. */
const RETRY_DELAY = 200;
/** Follows a check that has left requests in the background without a server that can take them. */
const BACKGROUND_RETRY_DELAY = 2000;

const UPGRADE = "install the current ticketd, then run `ticket upgrade`";

function remedy(needs: Level): string {
  switch (needs) {
    case Level.Jobs:
      return `pools and holder IDs require release 1.6.0 on the server, with rules 5: ${UPGRADE}`;
    case Level.Inspect:
      return `inspect requires release 1.3.0 on the server: ${UPGRADE}`;
    case Level.Detailed:
      return `atLeastMs and releaseAfter require release 1.2.0 on the server: ${UPGRADE}`;
    default:
      return `a limit, a shared lock, a key set, a fraction of a second or a lease above 18 hours requires release 1.1.0 on the server: ${UPGRADE}`;
  }
}

/**
 * Finds out what the leader offers now. The current connection's handshake may predate an upgrade, or come from a member
 * that lags behind. So a probe finds the leader, which is then dialled anew.
 */
export class Upgrade {
  /** The requests that need more than the current connection offers. */
  readonly waiting = new Set<Request>();
  private isChecking = false;
  private checkedAt = now();
  private dial: Connection | undefined;
  private readonly retry = new Reminder(() => {
    this.isChecking = false;
    this.resubmit();
  });

  constructor(
    private readonly dispatcher: Dispatcher,
    private readonly cluster: Cluster,
    private readonly search: Search,
  ) {}

  /** Returns whether a connection that lacks some features can take the request. Otherwise the request waits here. */
  admits(request: Request, connection: Connection, time: number): boolean {
    const admitted = connection.level >= request.needs;
    if (!admitted) {
      this.waiting.add(request);
    }
    if (!this.isChecking && (!admitted || time - this.checkedAt > CHECK_EVERY)) {
      this.check(request.terms, time);
    }
    return admitted;
  }

  resubmit(): void {
    for (const request of take(this.waiting)) {
      request.submit();
    }
  }

  private check(terms: Terms, time: number): void {
    this.isChecking = true;
    this.checkedAt = time;
    newProbe(this.dispatcher, terms, time + RETRY_TIME, {
      answered: () => {
        const { current } = this.search;
        const wanted = [...this.waiting].reduce((most, { needs }) => (needs > most ? needs : most), Level.Detailed);
        this.dial = current && current.level < wanted ? this.cluster.dial(current.endpoint) : undefined;
        if (!this.dial) {
          this.retryAfter(RETRY_DELAY);
        }
      },
      failed: (_, error) => {
        for (const request of error instanceof UnavailableError ? [] : [...this.waiting]) {
          request.refuse(error);
        }
        this.retryAfter(RETRY_DELAY);
      },
    }).submit();
  }

  private retryAfter(delay: number): void {
    this.dispatcher.alarms.set(this.retry, now() + delay);
  }

  /** Returns whether the connection was dialled for a check. */
  opened(fresh: Connection): boolean {
    if (fresh !== this.dial) {
      return false;
    }
    const { current } = this.search;
    if (current?.endpoint !== fresh.endpoint) {
      fresh.end(); // the leader has changed meanwhile
      return true;
    }
    this.dial = undefined;
    for (const request of [...this.waiting].filter(({ needs }) => needs > fresh.level)) {
      request.refuse(new UnsupportedError(remedy(request.needs)));
    }
    if (fresh.level > current.level) {
      this.search.use(fresh); // the old one stays open until it is idle
    } else {
      fresh.end();
    }
    this.isChecking = false;
    if (this.waiting.size > 0) {
      this.retryAfter(BACKGROUND_RETRY_DELAY);
    }
    return true;
  }

  ended(connection: Connection): void {
    if (connection === this.dial) {
      this.dial = undefined;
      this.retryAfter(RETRY_DELAY);
    }
  }
}
