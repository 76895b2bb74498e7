import { now } from "./clock.js";
import type { Connection } from "./connection.js";
import { MAX_DETACHED } from "./limits.js";

/** Remembers the connections of detached grants, so that they can become idle when a call by token finds a grant ended. */
export class DetachedGrants {
  private readonly connections = new Map<string, Connection>();

  add(key: string, token: bigint, arrivedOn: Connection): void {
    // Usually another process ends them. Forgetting a grant is safe, since it only keeps its connection open.
    if (this.connections.size >= MAX_DETACHED) {
      this.connections.clear();
    }
    this.connections.set(`${token} ${key}`, arrivedOn);
  }

  ended(key: string, token: bigint): void {
    const grant = `${token} ${key}`;
    this.connections.get(grant)?.grantEnded(now());
    this.connections.delete(grant);
  }
}
