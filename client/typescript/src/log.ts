import { now, setImmediate } from "./clock.js";

/** Takes the client's warnings. `console`, pino and winston all fit. */
export interface Logger {
  warn(message: string): unknown;
}

/** How often trouble that goes on is logged. */
const REPEAT_EVERY = 10_000;

/** Keeps the application's logger out of the client's own work, so that it cannot cost a lock by throwing. */
export class Log {
  private readonly loggedAt = new Map<string, number>();

  constructor(private readonly logger: Logger) {}

  warn(message: string): void {
    setImmediate(() => {
      const log = async (): Promise<unknown> => await this.logger.warn(`ticketlock: ${message}`);
      log().catch(() => undefined); // there is nowhere left to report that
    });
  }

  trouble(what: string, error: Error): void {
    if (now() - (this.loggedAt.get(what) ?? -Infinity) >= REPEAT_EVERY) {
      this.loggedAt.set(what, now());
      this.warn(`${what}: ${error.message}`);
    }
  }
}
