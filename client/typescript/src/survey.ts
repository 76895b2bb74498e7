import { type Alarms, Reminder } from "./alarms.js";
import type { Cluster } from "./cluster.js";
import type { Connection } from "./connection.js";
import { UnavailableError } from "./errors.js";
import { type Request, take } from "./request.js";
import type { Endpoint } from "./servers.js";
import { DIAL_HEAD_START } from "./timers.js";

/**
 * Keeps separate servers from passing for a cluster, since each of them would grant the same keys. Before an acquire goes to a
 * standalone server, the other endpoints are greeted. Only such a server names its store, so a cluster's clients pay nothing.
 */
export class Survey {
  /** The acquires that wait for the verdict. */
  readonly waiting = new Set<Request>();
  /** The store that has passed, until the next greeting. */
  private onlyStore = "";
  /** The store for which `dialled` and `endsAt` count. */
  private store = "";
  private readonly dialled = new Map<Endpoint, Connection | undefined>();
  /** An endpoint that is silent must not hold up acquires for longer. */
  private endsAt = 0;
  private readonly alarm = new Reminder(
    (time) => {
      this.ring(time);
    },
    { judgesServer: true },
  );

  constructor(
    private readonly cluster: Cluster,
    private readonly search: { readonly current: Connection | undefined },
    private readonly alarms: Alarms,
  ) {}

  /** Returns whether the acquire may be sent now. Otherwise it is later submitted again, or fails. */
  admits(acquire: Request, connection: Connection, time: number): boolean {
    if (!connection.store || connection.store === this.onlyStore || this.advance(connection, time) === "alone") {
      return true;
    }
    this.waiting.add(acquire);
    this.goOn();
    return false;
  }

  /** Returns whether the connection has served its purpose, and would only be another one to the current server. */
  opened(connection: Connection): boolean {
    const { endpoint, store } = connection;
    const before = endpoint.store;
    // If its server has been replaced, another address of that server must not count as a second one.
    for (const other of before === store ? [] : this.cluster.endpoints) {
      other.store = other.store === before ? undefined : other.store;
    }
    endpoint.store = store;
    this.onlyStore = "";
    this.goOn();
    return this.dialled.get(endpoint) === connection && store !== "" && store === this.search.current?.store;
  }

  /** Called when a dial or a lookup has ended. */
  goOn(): void {
    if (this.waiting.size > 0) {
      this.alarms.set(this.alarm, 0);
    }
  }

  private ring(time: number): void {
    const { current } = this.search;
    const verdict = current?.store && this.waiting.size > 0 ? this.advance(current, time) : "alone";
    if (verdict === "open") {
      this.alarms.set(this.alarm, this.endsAt);
      return;
    }
    for (const acquire of take(this.waiting)) {
      if (verdict === "alone") {
        acquire.submit();
      } else {
        acquire.fail(verdict);
      }
    }
  }

  private advance({ endpoint, store }: Connection, time: number): "alone" | "open" | UnavailableError {
    const { cluster } = this;
    if (store !== this.store) {
      this.store = store;
      this.endsAt = time + DIAL_HEAD_START;
      this.dialled.clear();
    }
    const others = cluster.endpoints.filter((each) => each.server !== endpoint.server || each.isAnotherMachine(endpoint));
    const stranger = others.find((each) => each.store !== undefined && each.store !== store);
    if (stranger) {
      return new UnavailableError(
        `${endpoint.address} is a standalone server, and ${stranger.address} is another server, so both could grant the same key; ` +
          "list only one of them, or make them one cluster (ticketd serve --cluster)",
      );
    }
    const unmet = others.filter((each) => each.store === undefined);
    for (const each of unmet) {
      if (!this.dialled.has(each) && cluster.dialsTo(each).length === 0) {
        this.dialled.set(each, cluster.dial(each));
      }
    }
    if (time < this.endsAt && (cluster.awaitsFirstLookup || unmet.some((each) => cluster.dialsTo(each).length > 0))) {
      return "open";
    }
    this.onlyStore = store;
    return "alone";
  }
}
