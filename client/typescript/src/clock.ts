import { performance } from "node:perf_hooks";
import * as timers from "node:timers";
import { runInNewContext, runInThisContext } from "node:vm";

// These are taken now, so that the fake timers of an application's tests do not stop the client.
export const { clearTimeout, setImmediate, setTimeout } = timers;

// Jest can install its fakes before any module loads. They replace the globals of its sandbox, which `runInThisContext` is outside of.
const realProcess = runInThisContext("process") as NodeJS.Process;
export const nextTick: (callback: () => void) => void = realProcess.nextTick.bind(realProcess);

/** Reads the wall clock. Advancing a fake one would look like a suspend. A new context has the real one, but takes time to make. */
export const wallClock = String(Date.now).startsWith("function now() { [native code]") ? Date.now : (runInNewContext("Date.now") as () => number);

// Node's monotonic clock stands still while the machine is suspended, but leases go on. The wall
// clock goes on too, so whatever it gains on the monotonic clock may have been a suspend.

/** Above the wall clock's resolution, and far below any suspend. */
const TOLERANCE = 4;

/** Reads the monotonic clock. */
export const now: () => number = performance.now.bind(performance);

/** The most time that may pass between the readings of the two clocks, if they are to count as one moment. */
const ONE_MOMENT = 1;

/** A fake clock may step at every reading. So the last try counts anyway, and a pause in it makes the offset too high by its length. */
const MOST_TRIES = 10;

/** Returns how far the wall clock is ahead. It reads again if the process was paused between the clocks, which would look like a jump. */
function readOffset(): number {
  for (let tries = 1; ; tries++) {
    const before = now();
    const wall = wallClock();
    if (now() - before < ONE_MOMENT || tries === MOST_TRIES) {
      return wall - before;
    }
  }
}

let offset = readOffset();
let jumped = 0;

/** Returns the sum of the wall clock's forward jumps. `time` is a fresh result of `now`. */
export function jumps(time: number): number {
  if (Math.abs(wallClock() - time - offset) > TOLERANCE) {
    const current = readOffset(); // the process may only have been paused after `time`
    jumped += current - offset > TOLERANCE ? current - offset : 0;
    offset = current;
  }
  return jumped;
}
