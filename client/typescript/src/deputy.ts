// Synchronous work blocks the event loop, and with it the renewals. So a second thread, the deputy, renews meanwhile. This is the
// side of the thread that owns the locks. deputy-thread.ts is the other, and slots.ts has the rules of the memory that they share.

import { performance } from "node:perf_hooks";
import { getCACertificates } from "node:tls";
import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from "node:worker_threads";
import { clearTimeout, now, setTimeout } from "./clock.js";
import type { Credentials } from "./credentials.js";
import { SOURCE } from "./deputy-source.js";
import type { Order, Start, Trouble } from "./deputy-thread.js";
import { asError, AuthenticationError, UnavailableError } from "./errors.js";
import { obstacleInTls, obstacleToThread } from "./obstacles.js";
import type { Pool } from "./pool.js";
import { type Entry, newPage, NOT_HELD, Pulse, type Slot, slotsOf } from "./slots.js";
import { IDLE_TIME } from "./timers.js";

/** The deputy notices a block within three ticks, so its renewal is at most a tenth of a lease late. */
const TICKS_PER_LEASE = 30;
const SHORTEST_TICK = 10;
const LONGEST_TICK = 1000;
/** By default, V8 would reserve hundreds of megabytes for the thread's code. */
const CODE_MEGABYTES = 16;

let current: Deputy | undefined;
/** Why the last thread has crashed, until a client has been told. */
let crash: Error | undefined;
let hasAdmittedClient = false;

/**
 * Throws if it is known that no deputy could serve a new client. Only the first client answers for the state of the process,
 * since a service that makes a client for each job must not begin to fail hours after its start.
 */
export function requireDeputy({ tls }: Credentials): void {
  const obstacle = (tls && obstacleInTls(tls)) ?? (hasAdmittedClient ? undefined : (obstacleToThread() ?? missingPermission()));
  if (obstacle) {
    throw new Error(
      `no thread could renew locks while the event loop is blocked: ${obstacle}. ` +
        "Change that, or give the client the option neverBlocks: true if no work blocks the event loop under a lock that renews itself",
    );
  }
  hasAdmittedClient = true;
}

/** Only a try shows whether the permission is enforced, since --permission-audit reports it as missing too. */
function missingPermission(): string | undefined {
  try {
    if ((process as Partial<NodeJS.Process>).permission?.has("worker") === false) {
      current = new Deputy();
    }
    return undefined;
  } catch {
    return "Node runs with --permission, but without --allow-worker";
  }
}

/**
 * Has the deputy look after a lock, or warns that it cannot. This must precede the work, which may block at once.
 * After a failure, each grant and each renewal tries a new thread.
 */
export function entrust(pool: Pool, entry: Entry, lease: number): Charge | undefined {
  if (pool.neverBlocks) {
    return undefined;
  }
  if (crash) {
    pool.log.warnOnceOfNoDeputy(crash);
    crash = undefined;
  }
  try {
    return (current ??= start()).entrust(pool, entry, lease);
  } catch (error) {
    pool.log.warnOnceOfNoDeputy(asError(error));
    return undefined;
  }
}

function start(): Deputy {
  const obstacle = obstacleToThread();
  if (obstacle) {
    throw new Error(obstacle);
  }
  return new Deputy();
}

/** One lock in the deputy's care. */
export class Charge {
  constructor(
    private readonly deputy: Deputy,
    private readonly slot: Slot,
    private readonly client: number,
  ) {}

  /** The deadline that a server has confirmed to the deputy, or no more than 0 if none has. */
  get news(): number | "not-held" {
    const { state } = this.slot;
    return state === NOT_HELD ? "not-held" : Number(state);
  }

  /** Returns why the deputy's renewals have failed after this time, if they have. */
  troubleSince(time: number): Error | undefined {
    const trouble = this.deputy.readTroubles().get(this.client);
    return trouble && trouble.at > time ? new (trouble.isRefusal ? AuthenticationError : UnavailableError)(trouble.message) : undefined;
  }

  /** It must be called only once. */
  end(): void {
    this.deputy.free(this.slot);
  }
}

/** It refers to no client, so that an unused one can be collected. */
class Deputy {
  private readonly pulse = new Pulse();
  private readonly worker: Worker;
  private readonly port: MessagePort;
  private readonly clients = new WeakMap<Pool, number>();
  private clientCount = 0;
  /** The default CAs that the thread has been given. */
  private authorities: string[] | undefined;
  private readonly troubles = new Map<number, Trouble>();
  private readonly collected = new FinalizationRegistry<number>((client) => {
    this.troubles.delete(client);
    this.order({ client });
  });
  private readonly unused: Slot[] = [];
  /** The slots that are in use, each with the tick that its lock needs. */
  private readonly inUse = new Map<Slot, number>();
  private timer: NodeJS.Timeout | undefined;
  private tick = LONGEST_TICK;
  /** The shortest tick that any lock has needed since `reviewedAt`. */
  private wantedTick = Infinity;
  private reviewedAt = now();

  constructor() {
    const { port1, port2 } = new MessageChannel();
    this.port = port1;
    this.pulse.time = now();
    try {
      // The code is a text, because a bundler would leave a file behind. The thread gets none of the application's preloads.
      this.worker = new Worker(SOURCE, {
        eval: true,
        workerData: { port: port2, pulse: this.pulse.memory, timeOrigin: performance.timeOrigin } satisfies Start,
        transferList: [port2],
        resourceLimits: { codeRangeSizeMb: CODE_MEGABYTES },
        execArgv: [],
        env: { ...process.env, NODE_OPTIONS: "" },
        stdout: true,
        stderr: true,
      });
    } catch (error) {
      port1.close(); // or each further try would leak a channel
      throw error;
    }
    this.worker.on("error", (error) => {
      crash = asError(error);
      this.retire();
    });
    this.worker.unref();
    this.setTick(LONGEST_TICK);
  }

  entrust(pool: Pool, entry: Entry, lease: number): Charge {
    const tick = Math.min(Math.max(lease / TICKS_PER_LEASE, SHORTEST_TICK), LONGEST_TICK);
    this.wantedTick = Math.min(this.wantedTick, tick);
    if (tick < this.tick) {
      this.setTick(tick);
    }
    const client = this.clients.get(pool) ?? this.introduce(pool);
    const { tls } = pool.credentials;
    if (tls && !tls.ca) {
      this.shareAuthorities();
    }
    const slot = this.takeSlot();
    this.inUse.set(slot, tick);
    slot.fill(client, entry);
    return new Charge(this, slot, client);
  }

  /** Returns the client's number. */
  private introduce(pool: Pool): number {
    const client = ++this.clientCount;
    this.order({ client, settings: { addresses: pool.addresses, credentials: pool.credentials.copy() } });
    this.clients.set(pool, client);
    this.collected.register(pool, client);
    return client;
  }

  /** Each thread has its own default CAs. Node returns the same array until the program changes them. */
  private shareAuthorities(): void {
    const authorities = getCACertificates();
    if (authorities !== this.authorities) {
      this.authorities = authorities;
      this.order({ authorities });
    }
  }

  private takeSlot(): Slot {
    for (;;) {
      const slot = this.unused.pop();
      if (slot) {
        return slot;
      }
      const page = newPage();
      this.order({ page });
      this.unused.push(...slotsOf(page));
    }
  }

  free(slot: Slot): void {
    slot.free();
    this.unused.push(slot);
    this.inUse.delete(slot);
  }

  /** Needs no turn of the event loop, which may still be blocked. */
  readTroubles(): ReadonlyMap<number, Trouble> {
    for (let received; (received = receiveMessageOnPort(this.port)); ) {
      const trouble = received.message as Trouble;
      this.troubles.set(trouble.client, trouble);
    }
    return this.troubles;
  }

  private setTick(tick: number): void {
    this.tick = tick;
    this.order({ tick });
    this.awaitBeat();
  }

  private awaitBeat(): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(this.beat, this.tick).unref();
  }

  private readonly beat = (): void => {
    const time = (this.pulse.time = now());
    this.readTroubles();
    this.awaitBeat();
    if (time >= this.reviewedAt + IDLE_TIME) {
      this.review();
      this.reviewedAt = time;
    }
  };

  /**
   * Slows down after short leases, and ends an idle thread: Jest and hot reloading load the package again and again. It stays if
   * no other could start.
   */
  private review(): void {
    if (this.wantedTick === Infinity && !obstacleToThread()) {
      this.retire();
    } else if (this.wantedTick > this.tick) {
      this.setTick(Math.min(this.wantedTick, LONGEST_TICK));
    }
    this.wantedTick = [...this.inUse.values()].reduce((a, b) => Math.min(a, b), Infinity);
  }

  private order(order: Order): void {
    this.port.postMessage(order);
  }

  /** A lock that it still has gets to the next deputy with its next renewal. */
  private retire(): void {
    current = current === this ? undefined : current;
    clearTimeout(this.timer);
    this.port.close();
    void this.worker.terminate();
  }
}
