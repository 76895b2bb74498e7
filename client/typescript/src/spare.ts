import { type Alarms, Reminder } from "./alarms.js";
import { now } from "./clock.js";
import type { Cluster } from "./cluster.js";
import type { Connection } from "./connection.js";
import { AuthenticationError } from "./errors.js";
import type { Search } from "./search.js";
import { FIRST_SPARE_DELAY, SPARE_DELAY_AFTER_REFUSAL, SPARE_DELAY_MAX, SPARE_DELAY_MIN, SPARE_LOOKUP_EVERY } from "./timers.js";

/**
 * Keeps an unused connection to a second member. A leader whose machine vanishes closes nothing, so acquires would wait
 * there until its keep-alives are missed. But the other members announce its successor.
 */
export class Spare {
  connection: Connection | undefined;
  readonly alarm = new Reminder((time) => {
    this.ring(time);
  });
  private isFirst = true;

  constructor(
    private readonly cluster: Cluster,
    private readonly search: Search,
    private readonly alarms: Alarms,
  ) {}

  /** Called when there is a new current connection, which may be the spare or lead to the same member. */
  check(): void {
    const { current } = this.search;
    if (current && this.connection && !this.cluster.othersThan(current.endpoint).includes(this.connection.endpoint)) {
      this.connection = undefined;
    }
    if (!this.connection && !this.alarm.isSet) {
      this.alarms.set(this.alarm, now() + (this.isFirst ? FIRST_SPARE_DELAY : laterDelay()));
    }
  }

  ended(connection: Connection, cause: Error | undefined): void {
    if (connection === this.connection) {
      this.connection = undefined;
      this.alarms.set(this.alarm, now() + (cause instanceof AuthenticationError ? SPARE_DELAY_AFTER_REFUSAL : laterDelay()));
    }
    if (!cause && this.cluster.connections.size === 0) {
      // The client is idle or closed, and must keep no timer.
      this.isFirst = true;
      this.alarms.cancel(this.alarm);
    }
  }

  private ring(time: number): void {
    const { cluster } = this;
    const { current } = this.search;
    if (!current) {
      return;
    }
    // A lookup or a connect keeps the process alive, so an idle client starts neither.
    if (this.alarms.keepsAlive) {
      // Members come and go without breaking the connection to the leader, so no search would look for them.
      cluster.lookUp(time, SPARE_LOOKUP_EVERY);
      const others = cluster.othersThan(current.endpoint).sort((a, b) => a.failedAt - b.failedAt);
      const [existing] = others.flatMap((other) => cluster.usableTo(other) ?? cluster.dialsTo(other));
      this.connection = existing ?? (others[0] && cluster.dial(others[0]));
    }
    if (this.connection) {
      this.isFirst = false;
    } else {
      this.alarms.set(this.alarm, time + SPARE_DELAY_MIN);
    }
  }
}

function laterDelay(): number {
  return SPARE_DELAY_MIN + Math.random() * (SPARE_DELAY_MAX - SPARE_DELAY_MIN);
}
