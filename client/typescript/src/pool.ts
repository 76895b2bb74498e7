import { Alarms, Reminder } from "./alarms.js";
import { jumps, now } from "./clock.js";
import { Connection, Redirect } from "./connection.js";
import type { Credentials } from "./credentials.js";
import { AuthenticationError, ClientClosedError, ProtocolError, UnavailableError, UnsupportedError } from "./errors.js";
import { ANSWER_TIME_AFTER_STALL, DIAL_HEAD_START, LINGER_TIME, MAX_BACKOFF, MIN_ANSWER_TIME } from "./limits.js";
import { renewalPause, RETRY_TIME } from "./limits.js";
import type { Log } from "./log.js";
import { PROBE_TOKEN, Request, type Requester } from "./request.js";
import type { Endpoint, Server } from "./servers.js";
import { Level, type Terms } from "./wire.js";

/** How long a dial waits for a name lookup if an earlier one has worked. */
const LOOKUP_PATIENCE = 50;
/** How long the result of a lookup is used without asking again. */
const LOOKUP_LIFE = 250;
/** A search for the leader is logged if it takes longer than an election. */
const QUIET_SEARCH_TIME = 2000;
/** Precedes the connection to a second member, which spares short-lived clients the cost. */
const WATCH_DELAY = 100;
const WATCH_DELAY_AFTER_REFUSAL = 60_000;
/** How often names are looked up while there is no connection to a second member. */
const WATCH_LOOKUP_EVERY = 60_000;
/** How often a server that lacks features is dialled again, to see whether it has been upgraded. */
const UPGRADE_CHECK_EVERY = 60_000;

/** An acquire or a held lock. */
export interface Activity {
  /** A connection has broken or the wall clock has jumped, so a lock may be gone. */
  recheck(time: number): void;
  clientClosed(): void;
}

/** Finds the leader, since only it decides requests, and keeps what the parts of a client share. */
export class Pool {
  readonly alarms = new Alarms((time) => {
    this.lookForJump(time);
  });
  readonly activities = new Set<Activity>();
  /** Counts the connections that have ended after their server had decided a request. */
  breaks = 0;
  /** Set when a server refuses the secret, until one answers a request. */
  refusal: AuthenticationError | undefined;
  /** Set by `close`. */
  closing: Promise<void> | undefined;

  private readonly connections = new Set<Connection>();
  /** The connection to the presumed leader. */
  private current: Connection | undefined;
  /** Where the search for the leader goes on. */
  private nextEndpoint: Endpoint | undefined;
  /** Requests that wait for a connection, and those that wait for one that offers more than `current`. */
  private readonly waiting = new Set<Request>();
  private readonly unsupported = new Set<Request>();
  private longestPause = MAX_BACKOFF;
  /** The dial that the search waits for, and until when. */
  private headStart: { connection: Connection; until: number } | undefined;
  private searchBeganAt: number | undefined;
  /** The last failure for each address, the latest at the end, since a server last answered. */
  private readonly failures = new Map<string, Error>();
  /** The address in the latest announcement of a leader. */
  private announced: string | undefined;
  private upgrade: Connection | "probing" | undefined;
  private upgradeCheckedAt = now();
  private jumpsSeen = jumps(now());
  private cleanups = 0;
  private whenClean: (() => void) | undefined;
  private closed = false;

  private readonly searchAlarm = new Reminder((time) => {
    this.search(time);
  });
  private readonly watchAlarm = new Reminder((time) => {
    this.watch(time);
  });

  constructor(
    private readonly servers: readonly Server[],
    readonly credentials: Credentials,
    readonly log: Log,
  ) {}

  /** Returns false if the request has to wait for a connection. It never ends the request before it returns. */
  send(request: Request): boolean {
    const { current } = this;
    if (current && current.level >= request.needs) {
      request.sendOn(current);
      if (current.level < Level.Detailed && request.sentAt - this.upgradeCheckedAt > UPGRADE_CHECK_EVERY) {
        this.checkForUpgrade(request.terms);
      }
      return true;
    }
    if (current) {
      this.unsupported.add(request);
      this.checkForUpgrade(request.terms);
      return false;
    }
    this.waiting.add(request);
    if (request.operation === "renew") {
      this.longestPause = Math.min(this.longestPause, renewalPause(request.terms.lease));
    }
    this.searchSoon();
    return false;
  }

  forget(request: Request): void {
    this.waiting.delete(request);
    this.unsupported.delete(request);
  }

  /** Goes through an alarm, so that a search never runs in the middle of another change. */
  private searchSoon(): void {
    if (this.searchAlarm.heapIndex < 0 || this.searchAlarm.dueAt > 0) {
      this.alarms.set(this.searchAlarm, 0);
    }
  }

  /** Takes the next step towards a connection for the waiting requests. */
  private search(time: number): void {
    if (this.closed) {
      failAll(this.waiting, () => new ClientClosedError());
    }
    if (this.current || this.waiting.size === 0) {
      this.searchBeganAt = this.current && this.searchBeganAt;
      return;
    }
    this.searchBeganAt ??= time;
    if (time - this.searchBeganAt > QUIET_SEARCH_TIME) {
      this.log.trouble("cannot use the lock server; trying again", this.unavailable());
    }
    let wakeAt = time + MAX_BACKOFF;
    for (const server of this.servers) {
      this.refresh(server, time, LOOKUP_LIFE);
    }
    for (const endpoint of this.endpointsInTurn()) {
      const { connection, server } = endpoint;
      if (connection?.phase === "open") {
        this.use(connection);
        return;
      }
      if (this.headStart?.connection.phase === "dialling" && time < this.headStart.until) {
        wakeAt = this.headStart.until;
        break;
      }
      const readyAt = Math.max(endpoint.readyAt(this.longestPause), (server.lookupBeganAt ?? -Infinity) + LOOKUP_PATIENCE);
      if (!connection && readyAt <= time) {
        // A silent member would use up a short lease, so the next one is tried while this dial goes on.
        wakeAt = time + DIAL_HEAD_START;
        this.headStart = { connection: (endpoint.connection = this.dial(endpoint)), until: wakeAt };
        break;
      }
      wakeAt = connection ? wakeAt : Math.min(wakeAt, readyAt);
    }
    this.alarms.set(this.searchAlarm, wakeAt);
  }

  private endpointsInTurn(): Endpoint[] {
    const all = this.servers.flatMap((server) => server.endpoints);
    const first = this.nextEndpoint ? Math.max(all.indexOf(this.nextEndpoint), 0) : 0;
    return [...all.slice(first), ...all.slice(0, first)];
  }

  /**
   * Starts a lookup, unless the last one is younger than `life`. It belongs to no dial, so one that takes longer than a
   * dial may wait still serves the next.
   */
  private refresh(server: Server, time: number, life: number): void {
    if (server.lookupBeganAt !== undefined || time < server.lookedUpAt + life) {
      return;
    }
    server.lookupBeganAt = time;
    void server.lookUp().then((failure) => {
      server.lookupBeganAt = undefined;
      server.lookedUpAt = now();
      if (failure && server.endpoints.length === 0) {
        this.failures.set(server.address, failure);
      } else if (failure) {
        this.log.trouble("name lookup failed; using the last addresses", failure);
      }
      this.searchSoon();
    });
  }

  private dial(endpoint: Endpoint): Connection {
    const connection = new Connection(this, endpoint);
    this.connections.add(connection);
    return connection;
  }

  private use(connection: Connection): void {
    this.current = connection;
    this.nextEndpoint = connection.endpoint;
    this.headStart = undefined;
    this.longestPause = MAX_BACKOFF;
    for (const request of [...take(this.waiting), ...take(this.unsupported)]) {
      request.submit();
    }
    this.watchSoon(WATCH_DELAY);
  }

  opened(connection: Connection): void {
    if (connection === this.upgrade) {
      this.finishUpgrade(connection);
    } else if (!this.current && this.waiting.size > 0) {
      this.use(connection);
    }
  }

  /** Called for each answer. */
  heardFrom(connection: Connection): void {
    if (connection === this.current) {
      connection.endpoint.forgive();
      this.refusal = this.searchBeganAt = undefined;
      if (this.failures.size > 0) {
        this.failures.clear();
      }
    }
  }

  /** Stops sending new requests to a connection. After a failure they go to the leader that it named, or to the next. */
  drop(connection: Connection, failure: Error | undefined): void {
    const { endpoint } = connection;
    const wasCurrent = connection === this.current;
    if (wasCurrent) {
      this.current = undefined;
    }
    if (endpoint.connection !== connection) {
      return;
    }
    endpoint.connection = undefined;
    if (failure) {
      endpoint.fail(failure, now());
      this.failures.delete(endpoint.server.address);
      this.failures.set(endpoint.server.address, failure);
      this.refusal = wasCurrent && failure instanceof AuthenticationError ? failure : this.refusal;
      const [first, second] = this.endpointsInTurn();
      const named = failure instanceof Redirect ? this.endpointOf(failure.address) : undefined;
      this.nextEndpoint = named ?? (first === endpoint ? second : first);
    }
    if (failure instanceof ProtocolError && this.endpointsInTurn().every((each) => each.failure instanceof ProtocolError)) {
      failAll(this.waiting, () => failure);
    }
    this.searchSoon();
    this.watchSoon(failure instanceof AuthenticationError ? WATCH_DELAY_AFTER_REFUSAL : WATCH_DELAY);
  }

  /** Returns the endpoint that a server means, if that is clear. The client talks to no address that it was not given. */
  private endpointOf(address: string): Endpoint | undefined {
    const endpoints = this.servers.find((server) => server.address === address)?.endpoints;
    return endpoints?.find((endpoint) => !endpoint.failure) ?? endpoints?.[0];
  }

  ended(connection: Connection): void {
    this.connections.delete(connection);
    if (connection === this.upgrade) {
      this.retryUpgrade();
    }
    if (connection.answered) {
      // The server may have restarted without its locks, or may release those of a connection that closes.
      this.breaks++;
      this.recheckAll(now());
    }
  }

  private lookForJump(time: number): void {
    if (this.jumpsSeen !== jumps(time)) {
      this.jumpsSeen = jumps(time);
      this.recheckAll(time);
    }
  }

  private recheckAll(time: number): void {
    for (const activity of this.activities) {
      activity.recheck(time);
    }
  }

  /** Handles the announcement of a new leader, which the client may know under another address. */
  followLeader(address: string): void {
    this.announced = address;
    const named = this.endpointOf(address);
    if (named && named.server !== this.current?.endpoint.server) {
      named.forgive();
      this.nextEndpoint = named;
      this.current = this.headStart = undefined;
      this.searchSoon();
    }
    // The announcement may be out of date, and leaving a live leader would cost waiters their positions.
    for (const connection of this.connections) {
      const { endpoint } = connection;
      const isNamed = named?.server.endpoints.includes(endpoint) && !named.server.endpoints.some((each) => endpoint.isAnotherMachine(each));
      const challenged = !isNamed && connection.level > Level.Basic && connection.challenge(MIN_ANSWER_TIME);
      if (challenged && !named && endpoint.server.endpoints.length > 1) {
        void this.spareIfAnnounced(connection, address);
      }
    }
  }

  /** A member that has restarted announces the leader that we have, under that leader's own name. */
  private async spareIfAnnounced(connection: Connection, address: string): Promise<void> {
    if ((await connection.endpoint.isCalled(address)) && address === this.announced) {
      connection.dropChallenge();
    }
  }

  private watchSoon(delay: number): void {
    if (!this.closing) {
      this.alarms.set(this.watchAlarm, now() + delay);
    }
  }

  /** Returns the endpoints of the members other than the presumed leader. */
  private otherMembers(): Endpoint[] {
    const leader = this.current?.endpoint;
    if (this.servers.length > 1) {
      return this.endpointsInTurn().filter(({ server }) => server !== leader?.server);
    }
    // One name may stand for all members.
    return this.endpointsInTurn().filter((other) => leader?.isAnotherMachine(other));
  }

  /**
   * Keeps an idle connection to a second member. A leader whose machine vanishes closes nothing, so acquires would wait
   * there until its keep-alives are missed. But the other members announce its successor.
   */
  private watch(time: number): void {
    const { current } = this;
    const others = this.otherMembers();
    if (!current || current.level === Level.Basic || others.some(({ connection }) => connection)) {
      return;
    }
    // A lookup or a dial keeps the process alive, so an idle client starts neither.
    if (this.activities.size === 0) {
      this.watchSoon(MAX_BACKOFF);
      return;
    }
    // Members come and go without breaking the connection to the leader, so no search would look for them.
    for (const server of this.servers) {
      this.refresh(server, time, WATCH_LOOKUP_EVERY);
    }
    const [next] = others.sort((a, b) => a.readyAt(MAX_BACKOFF) - b.readyAt(MAX_BACKOFF));
    if (next && next.readyAt(MAX_BACKOFF) <= time) {
      next.connection = this.dial(next);
    } else {
      this.watchSoon(MAX_BACKOFF);
    }
  }

  /** Ends a connection with a late answer if another one works and it still does not. While the servers stall, neither does. */
  compare(doubted: Connection): void {
    if (doubted.isOpen && doubted.lastTerms && !this.closed) {
      this.probe(doubted.lastTerms, {
        answered: () => {
          doubted.challenge(ANSWER_TIME_AFTER_STALL);
        },
        failed: (_, error) => {
          if (error instanceof UnavailableError) {
            this.compare(doubted);
          } else {
            doubted.challenge(ANSWER_TIME_AFTER_STALL);
          }
        },
      }).submit();
    }
  }

  /** Returns a request that has no effect, and that only a leader answers. */
  probe(terms: Terms, requester: Requester): Request {
    return new Request(this, "release", terms, PROBE_TOKEN, now() + RETRY_TIME, requester);
  }

  /**
   * Finds out what the leader offers now. The current connection's handshake may predate an upgrade, or come from a
   * member that lags behind. So a probe finds the leader, which is then dialled anew.
   */
  private checkForUpgrade(terms: Terms): void {
    if (this.upgrade) {
      return;
    }
    this.upgrade = "probing";
    this.upgradeCheckedAt = now();
    this.probe(terms, {
      answered: () => {
        if (this.current && this.current.level < Level.Detailed) {
          this.upgrade = this.dial(this.current.endpoint);
        } else {
          this.retryUpgrade();
        }
      },
      failed: (_, error) => {
        if (!(error instanceof UnavailableError)) {
          failAll(this.unsupported, () => error);
        }
        this.retryUpgrade();
      },
    }).submit();
  }

  private retryUpgrade(): void {
    const retry = new Reminder(() => {
      this.upgrade = undefined;
      for (const request of take(this.unsupported)) {
        request.submit();
      }
    });
    this.alarms.set(retry, now() + MIN_ANSWER_TIME);
  }

  private finishUpgrade(fresh: Connection): void {
    const { current } = this;
    if (current?.endpoint !== fresh.endpoint) {
      fresh.end(); // the leader has changed meanwhile
      return;
    }
    this.upgrade = undefined;
    for (const request of this.unsupported) {
      if (request.needs > fresh.level) {
        request.fail(new UnsupportedError(REMEDIES[request.needs === Level.Detailed ? "detailed" : "extended"]));
      }
    }
    if (fresh.level > current.level) {
      fresh.endpoint.connection = fresh; // the old one stays open, since a server may release its locks when it closes
      this.use(fresh);
    } else {
      fresh.end();
    }
  }

  /** Returns the error for a request that no server has answered. */
  unavailable(): UnavailableError {
    const details = this.servers.flatMap(({ address, endpoints, lookupBeganAt }) => {
      const unresolved = endpoints.length === 0 && lookupBeganAt !== undefined ? "the name lookup has not finished" : undefined;
      const text = this.failures.get(address)?.message ?? unresolved;
      return text ? [`${address}: ${text}`] : [];
    });
    const cause = [...this.failures.values()].pop();
    return new UnavailableError(`no server answered${details.length > 0 ? ` (${details.join("; ")})` : ""}`, cause && { cause });
  }

  /** Releases a grant that no caller has, or that is probably gone. If that fails, it ends with its lease. */
  giveBack(terms: Terms, token: bigint): void {
    new Request(this, "release", terms, token, now() + RETRY_TIME, this.beginCleanup()).submit();
  }

  /** Returns the requester for a request that only `close` and the process wait for. */
  beginCleanup(): Requester {
    const done = (): void => {
      this.countCleanups(-1);
    };
    this.countCleanups(1);
    return { answered: done, failed: done };
  }

  /** Counts the releases and withdrawals that are under way. */
  countCleanups(change: number): void {
    const before = this.cleanups;
    this.cleanups += change;
    if (before === 0 && change > 0) {
      this.alarms.keepAlive();
    } else if (before > 0 && this.cleanups === 0) {
      this.alarms.letExit();
      this.whenClean?.();
    }
  }

  close(): Promise<void> {
    if (!this.closing) {
      let finish = (): void => undefined;
      const clean = new Promise<void>((resolve) => (finish = resolve));
      const patience = new Reminder(finish);
      this.closing = clean.then(() => {
        this.closed = true;
        this.alarms.cancel(patience);
        this.alarms.cancel(this.watchAlarm);
        this.current = undefined;
        for (const connection of this.connections) {
          connection.end();
        }
        failAll(this.unsupported, () => new ClientClosedError());
        this.search(now());
      });
      this.countCleanups(1);
      this.whenClean = finish;
      this.alarms.set(patience, now() + LINGER_TIME);
      for (const activity of this.activities) {
        activity.clientClosed();
      }
      this.countCleanups(-1);
    }
    return this.closing;
  }
}

const UPGRADE = "install the current ticketd, then run `ticket upgrade`";
const REMEDIES = {
  extended: `a limit, a shared lock, a key set, a fraction of a second or a lease above 18 hours requires release 1.1.0 on the server: ${UPGRADE}`,
  detailed: `atLeastMs and releaseAfter require release 1.2.0 on the server: ${UPGRADE}`,
};

function take(requests: Set<Request>): Request[] {
  const taken = [...requests];
  requests.clear();
  return taken;
}

function failAll(requests: Set<Request>, error: () => Error): void {
  for (const request of take(requests)) {
    request.fail(error());
  }
}
