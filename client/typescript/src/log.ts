import { now, setImmediate } from "./clock.js";

/** Takes the client's warnings. `console`, pino and winston all fit. */
export interface Logger {
  warn(message: string): unknown;
}

/** How often trouble that goes on is logged. */
const REPEAT_EVERY = 10_000;
/** How many keys are named in that time as refused in a waiting period. */
const REFUSED_KEYS_MAX = 20;

/** Keeps the application's logger out of the client's own work, so that it cannot cost a lock by throwing. */
export class Log {
  private readonly loggedAt = new Map<string, number>();
  private readonly refusedKeys = new Set<string>();
  private refusedKeysSince = -Infinity;

  constructor(private readonly logger: Logger) {}

  warn(message: string): void {
    setImmediate(() => {
      this.write(message);
    });
  }

  /**
   * Is for a call that answers only yes or no, so that a waiting period does not pass for another holder. Each key gets its
   * own line, so that the log names every job that was skipped. It writes at once, because the program may be about to exit.
   */
  refusedInWaitingPeriod(key: string, error: Error): void {
    if (now() - this.refusedKeysSince >= REPEAT_EVERY) {
      this.refusedKeysSince = now();
      this.refusedKeys.clear();
    }
    if (!this.refusedKeys.has(key) && this.refusedKeys.size < REFUSED_KEYS_MAX) {
      this.refusedKeys.add(key);
      this.write(error.message);
    }
  }

  trouble(what: string, error: Error): void {
    if (now() - (this.loggedAt.get(what) ?? -Infinity) >= REPEAT_EVERY) {
      this.loggedAt.set(what, now());
      this.warn(`${what}: ${error.message}`);
    }
  }

  private write(message: string): void {
    const log = async (): Promise<unknown> => await this.logger.warn(`ticketlock: ${message}`);
    log().catch(() => undefined); // there is nowhere left to report that
  }
}
