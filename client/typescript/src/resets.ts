import { type Alarms, Reminder } from "./alarms.js";
import { now } from "./clock.js";
import { RESET_DELAY } from "./timers.js";
import type { Transport } from "./transport.js";
import type { RequestFrame } from "./wire.js";

/**
 * Resets silent connections late. If only the leader's answers are lost, a reset still reaches it, and would take the waiters
 * out of their queues before their retries arrive through a relay.
 */
export class DelayedResets {
  /** Each reset has the waiters of its connection. */
  private readonly pending = new Map<Reminder, ReadonlySet<RequestFrame>>();

  constructor(private readonly alarms: Alarms) {}

  add(transport: Transport, waiters: readonly RequestFrame[]): void {
    const reset = new Reminder(() => {
      this.pending.delete(reset);
      transport.close(true);
    });
    this.pending.set(reset, new Set(waiters));
    this.alarms.set(reset, now() + RESET_DELAY);
  }

  /** Discards an earlier try of the request, which may not have left this machine. From now on it would take a key for nobody. */
  requestEnded(request: RequestFrame): void {
    for (const [reset, waiters] of this.pending) {
      if (waiters.has(request)) {
        this.alarms.cancel(reset);
        reset.ring(now());
      }
    }
  }
}
