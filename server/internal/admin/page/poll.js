// Repeats a request.
import { Failure } from "./api.js";

const slowdown = 10; // a list that is slow twice in a row is repeated after this many times its duration
const graceMs = 3000; // for an answer, beyond the usual pause

export class Poller {
  // load(signal) fetches and shows something. done gets its Failure, or null.
  constructor(pauseMs, load, done, { paced = false } = {}) {
    Object.assign(this, { pauseMs, load, done, paced, lastTookMs: 0, shownAt: null });
  }

  // start loads now, in place of a load in progress, and then again and again.
  async start() {
    this.stop();
    const { signal } = (this.running = new AbortController());
    const began = performance.now();
    const error = await this.load(signal).then(() => null, (e) => e);
    if (signal.aborted) return;
    const tookMs = error ? 0 : performance.now() - began;
    const pause = this.paced ? slowdown * Math.min(tookMs, this.lastTookMs) : 0;
    this.lastTookMs = tookMs;
    if (!error) this.shownAt = performance.now();
    this.timer = setTimeout(() => this.start(), Math.max(this.pauseMs, pause));
    if (error && !(error instanceof Failure)) throw error;
    this.done(error);
  }

  // overdueAge returns the age in seconds of what is shown, or 0 if that is no more than usual.
  overdueAge() {
    const ageMs = this.shownAt === null ? 0 : performance.now() - this.shownAt;
    return ageMs > this.pauseMs + graceMs ? ageMs / 1000 : 0;
  }

  stop() {
    clearTimeout(this.timer);
    this.running?.abort();
  }
}
