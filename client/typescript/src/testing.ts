// The subpath `ticketlock/testing`: a real, throw-away ticketd for an application's tests.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { request } from "node:http";
import { Socket } from "node:net";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { Worker } from "node:worker_threads";
import { Client } from "./client.js";
import { clearTimeout, setTimeout } from "./clock.js";
import { asError } from "./errors.js";
import { keyFor } from "./names.js";
import type { ClientOptions } from "./options.js";
import { quote } from "./quoting.js";

/** Machines that run tests are often overloaded. */
const PATIENCE = 60_000;
const MAX_ROWS = 10_000;
const MAX_TRIES = 5;
const HOW_TO_GET_IT =
  "Install the .deb or unpack the archive of a ticketd release, or run `make build` in a clone of its repository, " +
  "which writes bin/ticketd. Then put it on PATH, or set TICKETLOCK_TICKETD to its path. " +
  "To use a server that is already running, set TICKETLOCK_TEST_ADDR and TICKETLOCK_TEST_HTTP.";

interface Address {
  host: string;
  port: number;
}

interface Holder {
  key: string;
  token: string;
}

interface Addresses {
  locks: Address;
  http: Address;
}

/** Runs the server as its child, and kills it at the end of its input. So the server also ends if the test's process is killed. */
const KEEPER = `
  const [program, ...flags] = process.argv.slice(1);
  const server = require("node:child_process").spawn(program, flags, { stdio: ["ignore", 1, 1] });
  server.on("error", (error) => console.log(error.message)).on("close", () => process.exit());
  const stop = () => server.kill("SIGKILL");
  process.on("SIGINT", stop).on("SIGTERM", stop).stdin.on("end", stop).resume();
`;

/**
 * Passes connections on to the server, and says its port. Each message breaks all connections, names the server or none for the
 * next ones, and is answered. It runs in a thread, so that locks are renewed while a test blocks its event loop.
 */
const RELAY = `
  const { connect, createServer } = require("node:net");
  const { parentPort } = require("node:worker_threads");
  const sockets = new Set();
  let target;
  const relay = createServer({ noDelay: true }, (client) => {
    if (!target) return client.destroy();
    const server = connect({ ...target, noDelay: true });
    for (const [from, to] of [[client, server], [server, client]]) {
      sockets.add(from);
      from.on("error", () => to.destroy()).on("close", () => sockets.delete(from)).pipe(to);
    }
  }).listen(0, "127.0.0.1", () => parentPort.postMessage(relay.address().port));
  parentPort.on("message", (address) => {
    target = address;
    sockets.forEach((socket) => socket.destroy());
    parentPort.postMessage(0);
  });
`;

/** A standalone server that keeps its locks in memory. It does not keep the process alive, and ends with it. */
export class TestServer implements AsyncDisposable {
  // Clients reach the server through a relay. That keeps the address over a restart, and can break their connections.
  readonly #relay = new Worker(RELAY, { eval: true, execArgv: [], env: {} });
  /** The relay's latest answer. It is undefined once the relay has ended. */
  #relayed: Promise<unknown> | undefined;
  readonly #clients: Client[] = [];
  #address = "";
  #keeper: ChildProcess | undefined;
  // Both are undefined while the server is stopped. Clients are let through only once it is ready.
  #locks: Address | undefined;
  #http: Address | undefined;

  private constructor() {
    // See start.
  }

  /**
   * Starts the program that TICKETLOCK_TICKETD names, or else `ticketd` from PATH. If TICKETLOCK_TEST_ADDR and
   * TICKETLOCK_TEST_HTTP name a server that is already running, it releases all locks of that one, and uses it.
   */
  static async start(): Promise<TestServer> {
    const server = new TestServer();
    try {
      const [port] = (await (server.#relayed = once(server.#relay, "message"))) as [number];
      server.#address = `127.0.0.1:${port}`;
      await server.restart();
    } catch (error) {
      await server.close();
      throw error;
    }
    return server;
  }

  /** HOST:PORT for clients. */
  get address(): string {
    return this.#address;
  }

  /** The variables that point `Client.fromEnvironment` or a child process at this server, and away from real credentials. */
  get env(): Record<string, string> {
    return { TICKET_ADDR: this.address, TICKET_SECRETS_DIR: "", TICKET_AUTH_TOKEN_FILE: "", TICKET_TLS: "", TICKET_TLS_CA: "" };
  }

  /** Returns a new client of this server, which is closed with it. */
  client(options?: ClientOptions): Client {
    const client = new Client(this.address, options);
    this.#clients.push(client);
    return client;
  }

  /**
   * Takes a name's key from all its holders, and so makes their locks get lost. It rejects if nobody holds it.
   * All connections are then broken once, so that holders notice within moments and not at their next renewal.
   */
  async forceRelease(name: string): Promise<void> {
    const key = keyFor(name);
    const holders = await this.#list({ key });
    if (holders.length === 0 || holders.length === MAX_ROWS) {
      throw new Error(`cannot release ${quote(key)}: ${holders.length === 0 ? "nobody holds it" : "it has too many holders"}`);
    }
    await this.#release(holders);
    await this.#breakConnections();
  }

  /** Kills the server, to test an outage. Its locks are lost when their leases end. */
  async stop(): Promise<void> {
    const keeper = this.#keeper;
    this.#keeper = this.#locks = this.#http = undefined;
    await this.#breakConnections();
    if (keeper?.exitCode === null && keeper.signalCode === null) {
      keeper.ref();
      keeper.stdin?.end();
      await once(keeper, "exit");
    }
  }

  /** Replaces the server, stopped or not, with a new one at the same address. It knows no locks. */
  async restart(): Promise<void> {
    await this.stop();
    const running = findRunningServer();
    await (running ? this.#adopt(running) : this.#spawn());
    await this.#breakConnections();
  }

  /** Closes the clients from `client`, and stops the server for good. */
  async close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
    await this.stop();
    const relayed = this.#relayed;
    this.#relayed = undefined;
    await relayed;
    await this.#relay.terminate();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #spawn(): Promise<void> {
    const named = process.env.TICKETLOCK_TICKETD;
    const program = named?.trim() ? named : "ticketd";
    const flags = ["serve", "--memory", "--grant-after=0", "--listen=127.0.0.1:0", "--http=127.0.0.1:0", "--log-format=json"];
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(TICKETD_|NODE_OPTIONS$)/.test(name)));
    const keeper = spawn(process.execPath, ["-e", KEEPER, "--", program, ...flags], { env, stdio: ["pipe", "pipe", "ignore"] });
    this.#keeper = keeper;
    const impatience = setTimeout(() => void this.stop(), PATIENCE);
    try {
      const { locks, http } = await readAddresses(keeper.stdout);
      this.#http = http;
      await this.#awaitNewestRules();
      this.#locks = locks;
    } catch (error) {
      throw new Error(`cannot start ${program}: ${asError(error).message}\n${HOW_TO_GET_IT}`, { cause: error });
    } finally {
      clearTimeout(impatience);
    }
    keeper.unref();
    for (const pipe of [keeper.stdin, keeper.stdout.resume()]) {
      if (pipe instanceof Socket) {
        pipe.unref();
      }
    }
  }

  /** Releases all locks of a running server, unless it could be one that somebody relies on. */
  async #adopt({ locks, http }: Addresses): Promise<void> {
    this.#http = http;
    let late = false as boolean;
    const impatience = setTimeout(() => (late = true), PATIENCE);
    try {
      const { mode, durable } = (await this.#ask("GET", "/status")) as { mode: string; durable: boolean };
      if (mode !== "single" || durable) {
        throw new Error("it must run with --memory, because the tests release all its locks");
      }
      for (let holders = await this.#list({}); holders.length > 0; holders = await this.#list({})) {
        if (late) {
          throw new Error("it does not become empty: another program is using it");
        }
        await this.#release(holders);
      }
      await this.#awaitNewestRules();
      this.#locks = locks;
    } catch (error) {
      this.#http = undefined;
      throw new Error(`cannot use the server at ${http.host}:${http.port}: ${asError(error).message}`, { cause: error });
    } finally {
      clearTimeout(impatience);
    }
  }

  async #list(query: Record<string, string>): Promise<Holder[]> {
    return (await this.#ask("GET", "/locks", { ...query, limit: String(MAX_ROWS) })) as Holder[];
  }

  async #release(holders: Holder[]): Promise<void> {
    for (const { key, token } of holders) {
      await this.#ask("POST", "/locks/release", { key, token });
    }
  }

  /** Until they are active, the server refuses some kinds of request. */
  async #awaitNewestRules(): Promise<void> {
    for (;;) {
      const { rules } = (await this.#ask("GET", "/status")) as { rules: { active: number; newest: number } };
      if (rules.active === rules.newest) {
        return;
      }
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }

  /** Also tells the relay where the server is now. */
  async #breakConnections(): Promise<void> {
    this.#relayed &&= this.#relayed.then(async () => {
      this.#relay.ref();
      this.#relay.postMessage(this.#locks);
      await once(this.#relay, "message");
      this.#relay.unref();
    });
    await this.#relayed;
  }

  /**
   * Node writes a request only in a later turn of its event loop. If the process stalls before that, the server closes
   * the silent connection, so the request is sent again. That is safe, since a release names its token.
   */
  async #ask(method: string, route: string, query: Record<string, string> = {}): Promise<unknown> {
    for (let tries = 1; ; tries++) {
      try {
        return await this.#askOnce(method, route, query);
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException;
        if ((code !== "ECONNRESET" && code !== "EPIPE") || tries === MAX_TRIES) {
          throw error;
        }
      }
    }
  }

  /** Does not use `fetch`, which tests often replace. */
  async #askOnce(method: string, route: string, query: Record<string, string>): Promise<unknown> {
    if (!this.#http) {
      throw new Error("the server is stopped");
    }
    const path = `${route}?${new URLSearchParams(query).toString()}`;
    // A server refuses host names that it does not know, such as that of its container.
    const options = { ...this.#http, method, path, headers: { "Ticketd-Admin": "1", Host: "localhost" }, agent: false };
    // A reset during the body also makes `text` reject. Without a listener it would end the process.
    const sent = request(options).on("error", () => undefined).end();
    const [response] = (await once(sent, "response")) as [NodeJS.ReadableStream & { statusCode: number }];
    const body = await text(response);
    // 409 means that a holder has gone by itself since it was listed.
    if (response.statusCode !== 200 && response.statusCode !== 409) {
      throw new Error(`${method} ${route} got ${response.statusCode}: ${body}`);
    }
    return method === "GET" ? JSON.parse(body) : undefined;
  }
}

/** Returns the addresses of a running server, if the environment names one. */
function findRunningServer(): Addresses | undefined {
  const [locks = "", http = ""] = [process.env.TICKETLOCK_TEST_ADDR?.trim(), process.env.TICKETLOCK_TEST_HTTP?.trim()];
  if (!locks && !http) {
    return undefined;
  }
  if (![locks, http].every((address) => /^[^,/]+:\d{1,5}$/.test(address))) {
    throw new Error("TICKETLOCK_TEST_ADDR and TICKETLOCK_TEST_HTTP must both be HOST:PORT");
  }
  return { locks: splitAddress(locks), http: splitAddress(http) };
}

function splitAddress(address: string): Address {
  const colon = address.lastIndexOf(":");
  return { host: address.slice(0, colon).replace(/^\[|\]$/g, ""), port: Number(address.slice(colon + 1)) };
}

/** Reads the server's log up to the line that says where it listens. */
async function readAddresses(log: NodeJS.ReadableStream): Promise<Addresses> {
  const output: string[] = [];
  for await (const line of createInterface({ input: log })) {
    if (line.includes('"msg":"ready"')) {
      const { listen, http } = JSON.parse(line) as { listen: string; http: string };
      return { locks: splitAddress(listen), http: splitAddress(http) };
    }
    output.push(line);
  }
  throw new Error(output.join("\n"));
}
