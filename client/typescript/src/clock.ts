import { performance } from "node:perf_hooks";
import * as timers from "node:timers";

// These are taken now, so that the fake timers of an application's tests do not stop the client.
export const { clearTimeout, setImmediate, setTimeout } = timers;
export const nextTick: (callback: () => void) => void = process.nextTick.bind(process);

// Node's monotonic clock stands still while the machine is suspended, but leases go on. The wall
// clock goes on too, so whatever it gains on the monotonic clock may have been a suspend.

/** Above the wall clock's resolution, and far below any suspend. */
const TOLERANCE = 4;

/** Reads the monotonic clock. */
export const now: () => number = performance.now.bind(performance);

let offset = Date.now() - now();
let jumped = 0;

/** Returns the sum of the wall clock's forward jumps. `time` is a fresh result of `now`. */
export function jumps(time: number): number {
  if (Math.abs(Date.now() - time - offset) > TOLERANCE) {
    const current = Date.now() - now(); // read again, since the process may have been paused after `time`
    jumped += current - offset > TOLERANCE ? current - offset : 0;
    offset = current;
  }
  return jumped;
}
