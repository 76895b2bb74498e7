// Repeats a request.
import { Failure } from "./api.js";

const slowdown = 10; // a list that is slow twice in a row is repeated after this many times its duration
const graceMs = 3000; // for an answer, beyond the time at which it is expected

export class Poller {
  // load(signal) fetches and shows something. done gets its Failure, or null.
  constructor(pauseMs, load, done, { paced = false } = {}) {
    Object.assign(this, { pauseMs, load, done, paced, lastTookMs: 0, shownAt: null, dueAt: 0 });
  }

  // start loads now, in place of a load in progress, and then again and again.
  async start() {
    this.stop();
    const { signal } = (this.running = new AbortController());
    const began = performance.now();
    const error = await this.load(signal).then(() => null, (e) => e);
    if (signal.aborted) return;
    const tookMs = error ? 0 : performance.now() - began;
    const pauseMs = Math.max(this.pauseMs, this.paced ? slowdown * Math.min(tookMs, this.lastTookMs) : 0);
    this.lastTookMs = tookMs;
    if (!error) this.shownAt = performance.now();
    this.dueAt = error ? 0 : this.shownAt + pauseMs + tookMs + graceMs;
    this.timer = setTimeout(() => this.start(), pauseMs);
    if (error && !(error instanceof Failure)) throw error;
    this.done(error);
  }

  // setShownAt says that what is shown was loaded at another time, or with null that nothing is shown.
  setShownAt(at) {
    this.shownAt = at;
    this.dueAt = 0;
  }

  // unusualAge returns the age in seconds of what is shown, or 0 if that is no more than usual.
  unusualAge() {
    const ageMs = this.shownAt === null ? 0 : performance.now() - this.shownAt;
    return ageMs > this.pauseMs + graceMs ? ageMs / 1000 : 0;
  }

  // isOverdue reports whether what is shown is older than the poller's own pace explains.
  isOverdue() {
    return this.unusualAge() > 0 && performance.now() > this.dueAt;
  }

  stop() {
    clearTimeout(this.timer);
    this.running?.abort();
  }
}
