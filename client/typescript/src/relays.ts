import type { Alarms } from "./alarms.js";
import type { Cluster } from "./cluster.js";
import type { Connection } from "./connection.js";
import type { Search } from "./search.js";
import { RELAY_CHECK_MAX, RELAY_CHECK_MIN } from "./timers.js";

/** Finds the way back from a relay to a direct connection. See "Relays" in docs/internals/RECOVERY.md. */
export class Relays {
  /** The current connection at the latest check. */
  private checked: Connection | undefined;
  private seekAt = 0;
  /** The spares that have had their probe since `seekAt` was drawn. An earlier refusal may predate their member's election. */
  private probed = new WeakSet<Connection>();

  constructor(
    private readonly cluster: Cluster,
    private readonly search: Search,
    private readonly alarms: Alarms,
  ) {}

  /** `lacksMember` says whether some member has no connection. */
  check(time: number, current: Connection, lacksMember: boolean): void {
    // Closing a relay frees no lock, because a leader that releases locks on a disconnect takes no relays.
    for (const connection of this.cluster.connections) {
      const { endpoint, hasRefusedProbe, wasCurrent } = connection;
      const isFailedRedial = current.isRelayed && endpoint === current.endpoint && hasRefusedProbe && !wasCurrent;
      if (connection !== current && (connection.isRelayed ? !connection.hasOpenCall : isFailedRedial)) {
        connection.end();
      }
    }
    if (current.isRelayed) {
      this.seekDirectWay(time, current, lacksMember);
    }
    this.checked = current;
  }

  /** The search takes a spare whose probe is answered. */
  private seekDirectWay(time: number, relay: Connection, lacksMember: boolean): void {
    const { cluster } = this;
    const isNew = relay !== this.checked;
    // A connect keeps the process alive, so an idle client starts none.
    if (isNew || (time >= this.seekAt && this.alarms.keepsAlive)) {
      this.seekAt = time + RELAY_CHECK_MIN + Math.random() * (RELAY_CHECK_MAX - RELAY_CHECK_MIN);
      this.probed = new WeakSet();
      if (!isNew && !lacksMember && cluster.dialsTo(relay.endpoint).length === 0) {
        cluster.dial(relay.endpoint); // a balancer may pick the leader this time
      }
    }
    for (const spare of cluster.connections) {
      if (relay.lastTerms && spare.phase === "open" && !spare.wasCurrent && !spare.isProbed && !this.probed.has(spare)) {
        this.probed.add(spare);
        this.search.probe(spare, relay.lastTerms);
      }
    }
  }
}
