import { lookup } from "node:dns/promises";
import { isIP } from "node:net";
import type { Connection } from "./connection.js";
import { asError } from "./errors.js";
import { backoff } from "./limits.js";

/** One IP address of a server, and how the client has fared there. */
export class Endpoint {
  /** Being dialled, or open for new requests. */
  connection: Connection | undefined;
  /** Why the latest connection failed, unless the server has decided a request since. */
  failure: Error | undefined;
  private failures = 0;
  private failedAt = -Infinity;
  private pause = 0;

  constructor(
    readonly server: Server,
    readonly ip: string,
  ) {}

  fail(failure: Error, time: number): void {
    this.failure = failure;
    this.failedAt = time;
    this.pause = backoff(++this.failures);
  }

  forgive(): void {
    this.failure = undefined;
    this.failures = this.pause = 0;
  }

  /** Compares two endpoints of one name. Its IPv4 and its IPv6 address normally belong to the same machine. */
  isAnotherMachine(other: Endpoint): boolean {
    return other.ip !== this.ip && isIP(other.ip) === isIP(this.ip);
  }

  /**
   * Returns whether an address that a server has named leads here, and to no other machine: a name for several does not say
   * which is meant. Clients need not be able to look it up.
   */
  async isCalled(address: string): Promise<boolean> {
    try {
      const member = new Server(address);
      await member.lookUp();
      const leadsHere = member.port === this.server.port && member.endpoints.some(({ ip }) => ip === this.ip);
      return leadsHere && !member.endpoints.some((other) => this.isAnotherMachine(other));
    } catch {
      return false; // it is not of the form HOST:PORT
    }
  }

  /** Returns when it may be dialled again. */
  readyAt(longestPause: number): number {
    return this.failedAt + Math.min(this.pause, longestPause);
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
  lookedUpAt = -Infinity;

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

  /** Brings the endpoints up to date, or returns why it could not. */
  async lookUp(): Promise<Error | undefined> {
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

/** Parses a list of addresses. Commas, white space and a byte order mark separate them. */
export function parseServers(addresses: string | readonly string[]): Server[] {
  const list: unknown[] = [addresses].flat();
  const each = list.every((item) => typeof item === "string") ? list.join(" ").match(/[^\s,]+/g) : null;
  if (!each) {
    throw new TypeError("expected the servers' addresses, as HOST:PORT in a string or an array of strings");
  }
  return [...new Set(each)].map((address) => new Server(address));
}
