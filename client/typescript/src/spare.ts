import { type Alarms, Reminder } from "./alarms.js";
import { now } from "./clock.js";
import type { Cluster } from "./cluster.js";
import type { Connection } from "./connection.js";
import { AuthenticationError } from "./errors.js";
import { Relays } from "./relays.js";
import type { Search } from "./search.js";
import type { Endpoint } from "./servers.js";
import { FIRST_SPARE_DELAY, FURTHER_SPARE_DELAY_MAX, FURTHER_SPARE_DELAY_MIN } from "./timers.js";
import { SPARE_DELAY_AFTER_REFUSAL, SPARE_DELAY_MAX, SPARE_DELAY_MIN, SPARE_LOOKUP_EVERY } from "./timers.js";

/** How often the spares are checked. No event reports that an idle client is in use again, or that a name has gained a member. */
const CHECK_EVERY = 1000;

/**
 * Keeps an unused connection to each member other than the leader. One of those members will be the next leader, so a change
 * of leader needs no handshake. Spares also bring its announcement, so acquires do not wait at a leader whose machine has vanished.
 */
export class Spares {
  private readonly alarm = new Reminder((time) => {
    this.ring(time);
  });
  private isFirst = true;
  /** Infinity while there is no member to dial. */
  private dialAt = Infinity;
  /** Whether there was a connection to another member when `dialAt` was drawn. */
  private hadSome = false;
  private refusedUntil = 0;
  /** Whether the client was between two calls when the alarm last rang. */
  private wasIdle = false;
  private readonly relays: Relays;

  constructor(
    private readonly cluster: Cluster,
    private readonly search: Search,
    private readonly alarms: Alarms,
  ) {
    this.relays = new Relays(cluster, search, alarms);
  }

  /** The newest connection to each other member. These stay open for as long as the current one. */
  get kept(): Connection[] {
    const { cluster } = this;
    const { current } = this.search;
    const kept: Connection[] = [];
    for (const connection of [...cluster.connections].reverse()) {
      const leadsElsewhere = [current, ...kept].every((each) => !each || cluster.areTwoMembers(each.endpoint, connection.endpoint));
      if (connection.phase === "open" && !connection.inDoubt && leadsElsewhere) {
        kept.push(connection);
      }
    }
    return kept;
  }

  /** Called when a connection has opened, has become the current one, or has refused a probe. */
  check(): void {
    const time = now();
    const dueAt = this.plan(time);
    if (this.search.current) {
      this.alarms.set(this.alarm, Math.min(dueAt, time + CHECK_EVERY));
    } else {
      this.alarms.cancel(this.alarm); // an idle or closed client must keep no timer
    }
  }

  /** Called for each answer on the current connection. The alarm hardly ever rings during a short call, and does little between two. */
  catchUp(): void {
    if (this.wasIdle && this.alarms.keepsAlive) {
      this.ring(now());
    }
  }

  ended(connection: Connection, cause: Error | undefined): void {
    if (cause instanceof AuthenticationError && !connection.wasCurrent) {
      this.refusedUntil = now() + SPARE_DELAY_AFTER_REFUSAL;
    }
    this.isFirst ||= !cause && this.cluster.connections.size === 0;
    this.check();
  }

  /** Draws the delay of the next dial if it needs a new one, and returns when that dial is due. */
  private plan(time: number): number {
    const hasSome = this.kept.length > 0;
    if (this.missing().length === 0) {
      this.dialAt = Infinity;
    } else if (this.dialAt === Infinity || hasSome !== this.hadSome) {
      this.isFirst &&= !hasSome;
      this.hadSome = hasSome;
      this.dialAt = time + this.delay();
      if (!this.isFirst && this.alarms.keepsAlive) {
        this.cluster.lookUp(time); // the member that lacks a connection may have left its name
      }
    }
    return Math.max(this.dialAt, this.refusedUntil);
  }

  private delay(): number {
    if (this.isFirst) {
      return FIRST_SPARE_DELAY;
    }
    const [least, most] = this.hadSome ? [FURTHER_SPARE_DELAY_MIN, FURTHER_SPARE_DELAY_MAX] : [SPARE_DELAY_MIN, SPARE_DELAY_MAX];
    return least + Math.random() * (most - least);
  }

  /** Returns the endpoints of the members that lack a connection. There are none during a search, or while one is being dialled. */
  private missing(): Endpoint[] {
    const { current } = this.search;
    const missing = current ? this.unconnected(current) : [];
    return missing.some((each) => this.cluster.dialsTo(each).length > 0) ? [] : missing;
  }

  private unconnected(current: Connection): Endpoint[] {
    const { cluster, kept } = this;
    return cluster.endpoints.filter((each) => [current, ...kept].every(({ endpoint }) => cluster.areTwoMembers(endpoint, each)));
  }

  private ring(time: number): void {
    const { current } = this.search;
    this.wasIdle = !this.alarms.keepsAlive;
    if (current) {
      this.relays.check(time, current, this.unconnected(current).length > 0);
    }
    // A lookup or a connect keeps the process alive, so an idle client starts neither.
    if (current && this.alarms.keepsAlive) {
      // Members come and go without breaking the connection to the leader, so no search would look for them.
      this.cluster.lookUp(time, SPARE_LOOKUP_EVERY);
      if (time >= this.plan(time) && this.ruleOutBalancer(current)) {
        this.dial();
      }
    }
    const dueAt = this.plan(time);
    if (current) {
      this.alarms.set(this.alarm, Math.min(dueAt > time ? dueAt : Infinity, time + CHECK_EVERY));
    }
  }

  /**
   * Returns whether another spare may be dialled. If that is not known yet, it sends a probe to find out. All addresses of
   * a load balancer lead to the leader, where more spares would only use up max_connections.
   */
  private ruleOutBalancer({ lastTerms }: Connection): boolean {
    const spares = this.kept.filter(({ wasCurrent }) => !wasCurrent);
    if (spares.length === 0 || spares.some(({ hasRefusedProbe }) => hasRefusedProbe)) {
      return true;
    }
    const unprobed = spares.find((spare) => !spare.lastTerms);
    if (unprobed && lastTerms) {
      this.search.probe(unprobed, lastTerms);
    }
    return false;
  }

  /** Dials one of the members whose last failure is longest ago. The random choice spreads clients over the members. */
  private dial(): void {
    const missing = this.missing();
    const oldestFailure = Math.min(...missing.map(({ failedAt }) => failedAt));
    const candidates = missing.filter(({ failedAt }) => failedAt === oldestFailure);
    const endpoint = candidates[Math.floor(Math.random() * candidates.length)];
    this.isFirst = false;
    this.dialAt = Infinity;
    if (endpoint) {
      this.cluster.dial(endpoint);
    }
  }
}
