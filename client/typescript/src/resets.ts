import { type Alarms, Reminder } from "./alarms.js";
import { now } from "./clock.js";
import { RESET_DELAY } from "./timers.js";
import type { Transport } from "./transport.js";

/**
 * Resets silent connections late. If only the leader's answers are lost, a reset still reaches it, and would take the waiters
 * out of their queues before their retries arrive through a relay.
 */
export class DelayedResets {
  private readonly pending = new Set<Reminder>();

  constructor(private readonly alarms: Alarms) {}

  add(transport: Transport): void {
    const reset = new Reminder(() => {
      this.pending.delete(reset);
      transport.close(true);
    });
    this.pending.add(reset);
    this.alarms.set(reset, now() + RESET_DELAY);
  }

  /** A closed client must keep no socket and no timer. */
  flush(): void {
    for (const reset of this.pending) {
      this.alarms.cancel(reset);
      reset.ring(now());
    }
  }
}
