import { type Connection, Redirect, slowDial } from "./connection.js";
import { UnavailableError } from "./errors.js";
import type { Greetings } from "./greetings.js";
import type { Endpoint, Server } from "./servers.js";

/** What has gone wrong since a server last answered. It tells a caller why no leader has served the call. */
export class Failures {
  /**
   * The last failure of each endpoint, and of each name that has none yet. The latest is at the end. Redirects are kept apart,
   * because they would replace the leader's own failure where it shares an endpoint with its followers, as behind a load balancer.
   */
  private readonly own = new Map<Endpoint | Server, Error>();
  private readonly redirects = new Map<Endpoint | Server, Error>();

  constructor(
    private readonly servers: readonly Server[],
    private readonly greetings: Greetings,
  ) {}

  add(where: Endpoint | Server, failure: Error): void {
    const failures = failure instanceof Redirect ? this.redirects : this.own;
    failures.delete(where);
    failures.set(where, failure);
  }

  clear(): void {
    this.own.clear();
    this.redirects.clear();
  }

  /** `dials` are those that are under way, the oldest first. One is named only if nothing else is known of its endpoint. */
  error(dials: Connection[], time: number): UnavailableError {
    const slowDials = new Map<Endpoint, Error>();
    for (const dial of dials) {
      if (!slowDials.has(dial.endpoint) && this.textsOf(dial.endpoint).length === 0) {
        slowDials.set(dial.endpoint, slowDial(dial, time));
      }
    }
    const details = this.servers.flatMap((server) => this.describe(server, slowDials)).concat(this.relayRefusals());
    const message = details.length > 0 ? `no server answered (${details.join("; ")})` : "no server answered";
    const cause = [...this.redirects.values(), ...slowDials.values(), ...this.own.values()].pop();
    return new UnavailableError(this.greetings.addAdvice(message), cause && { cause });
  }

  private describe(server: Server, slowDials: Map<Endpoint, Error>): string[] {
    const { address, endpoints, lookupBeganAt } = server;
    if (endpoints.length === 0) {
      const text = this.own.get(server)?.message ?? (lookupBeganAt === undefined ? undefined : "the name lookup has not finished");
      return text ? [`${address}: ${text}`] : [];
    }
    return endpoints.flatMap((endpoint) => {
      const where = endpoints.length > 1 ? `${address} (${endpoint.ip})` : address;
      const text = slowDials.get(endpoint)?.message ?? this.textsOf(endpoint).join(", and on another try: ");
      return text ? [`${where}: ${text}`] : [];
    });
  }

  /** Followers mostly give the same reason, so each is named once and without its endpoint. */
  private relayRefusals(): string[] {
    const reasons = [...this.redirects.values()].flatMap((each) => (each instanceof Redirect && each.relayRefusal ? [each.relayRefusal] : []));
    return [...new Set(reasons)].map((reason) => `a relay was refused: ${reason}`);
  }

  private textsOf(endpoint: Endpoint): string[] {
    return [this.own, this.redirects].flatMap((failures) => failures.get(endpoint)?.message ?? []);
  }
}
