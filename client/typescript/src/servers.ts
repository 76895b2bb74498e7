import { lookup } from "node:dns/promises";
import { isIP } from "node:net";
import type { ConnectionOptions } from "node:tls";
import { now } from "./clock.js";
import { asError } from "./errors.js";
import { EXIT_DELAY } from "./limits.js";
import { LOOKUP_PATIENCE } from "./timers.js";

/** One IP address of a server, and how the client has fared there. */
export class Endpoint {
  /** Why the latest connection failed, unless the server has decided a request since. */
  failure: Error | undefined;
  /** When a connection last failed; 0 if none has. */
  failedAt = 0;
  /** Whether the dial that ended last had connected, and then failed after HANDSHAKE_STALL_MIN or more. */
  handshakeHung = false;
  /**
   * The leader that it has last named. This outlasts a search, since a frozen follower cannot name it again.
   * An announcement does not count, because the leader sends those too.
   */
  follows: string | undefined;
  /** The `store` of its latest connection that has opened. It is undefined if none has, or if that is out of date. */
  store: string | undefined;
  /** The latest TLS session, and the options under which it was verified. */
  session: { readonly tls: ConnectionOptions; readonly ticket: Buffer } | undefined;

  constructor(
    readonly server: Server,
    readonly ip: string,
  ) {}

  get address(): string {
    return `${isIP(this.ip) === 6 ? `[${this.ip}]` : this.ip}:${this.server.port}`;
  }

  /** Compares two endpoints of one name. Its IPv4 and its IPv6 address normally belong to the same machine. */
  isAnotherMachine(other: Endpoint): boolean {
    return other.ip !== this.ip && isIP(other.ip) === isIP(this.ip);
  }
}

/** One of the addresses that the client was given. Its name may stand for several members. */
export class Server {
  readonly host: string;
  readonly port: number;
  /** From the last lookup that worked, so that a name server's trouble costs no lock. */
  endpoints: Endpoint[] = [];
  /** When the running lookup began; undefined if there is none. */
  lookupBeganAt: number | undefined;
  /** When the latest lookup ended. It is Infinity for an IP address, which needs none. */
  private lookedUpAt = -Infinity;
  private lookupWasSlow = false;

  constructor(readonly address: string) {
    const [, ipv6, name, port] = /^(?:\[([^\]\s]+)\]|([^\s:/;"'=@#,[\]]*)):(\d+)$/.exec(address) ?? [];
    this.host = ipv6 ?? (name === "" ? "127.0.0.1" : (name ?? ""));
    this.port = Number(port);
    if (!(this.port >= 1 && this.port <= 65_535)) {
      throw new TypeError(`address ${JSON.stringify(address)}: expected HOST:PORT, such as 10.0.0.1:5225 or [::1]:5225`);
    }
    if (isIP(this.host)) {
      this.endpoints = [new Endpoint(this, this.host)];
      this.lookedUpAt = Infinity;
    }
  }

  /** Until when it is worth waiting for the running lookup. */
  get lookupAwaitedUntil(): number {
    return (this.lookupBeganAt ?? -Infinity) + LOOKUP_PATIENCE;
  }

  /**
   * Starts a lookup, unless one is running or the last is younger than `life`. It belongs to no dial, so a slow one still
   * serves the next. A lookup cannot be cancelled, so a process that `mayExit` does not ask a slow name server again.
   */
  refresh(time: number, life: number, mayExit: boolean, done: (failure: Error | undefined) => void): void {
    if (this.lookupBeganAt !== undefined || time < this.lookedUpAt + life || (mayExit && this.lookupWasSlow)) {
      return;
    }
    this.lookupBeganAt = time;
    void this.lookUp().then((failure) => {
      this.lookupBeganAt = undefined;
      this.lookedUpAt = now();
      this.lookupWasSlow = this.lookedUpAt - time > EXIT_DELAY;
      done(failure);
    });
  }

  /** Brings the endpoints up to date, or returns why it could not. */
  private async lookUp(): Promise<Error | undefined> {
    try {
      const ips = new Set((await lookup(this.host, { all: true })).map(({ address }) => address));
      // The known ones keep their order. With a name server that rotates, a search could otherwise miss one.
      const kept = this.endpoints.filter(({ ip }) => ips.delete(ip));
      this.endpoints = [...kept, ...[...ips].map((ip) => new Endpoint(this, ip))];
      return undefined;
    } catch (error) {
      return asError(error);
    }
  }
}

/** Parses a list of addresses. Commas and white space separate them. */
export function parseServers(addresses: string | readonly string[]): Server[] {
  const list: unknown[] = [addresses].flat();
  const each = list.every((item) => typeof item === "string") ? list.join(" ").match(/[^\s,]+/g) : null;
  if (!each) {
    throw new TypeError("expected the servers' addresses, as HOST:PORT in a string or an array of strings");
  }
  return [...new Set(each)].map((address) => new Server(address));
}
