// Repeats a request.
import { Failure } from "./api.js";

const slowdown = 10; // a slow list is repeated after this many times its duration

export class Poller {
  // load(signal) fetches and shows something. done gets its Failure, or null.
  constructor(pauseMs, load, done, { paced = false } = {}) {
    Object.assign(this, { pauseMs, load, done, paced });
  }

  // start loads now, in place of a load in progress, and then again and again.
  async start() {
    this.stop();
    const { signal } = (this.running = new AbortController());
    const began = performance.now();
    const error = await this.load(signal).then(() => null, (e) => e);
    if (signal.aborted) return;
    const pause = this.paced && !error ? slowdown * (performance.now() - began) : 0;
    this.timer = setTimeout(() => this.start(), Math.max(this.pauseMs, pause));
    if (error && !(error instanceof Failure)) throw error;
    this.done(error);
  }

  stop() {
    clearTimeout(this.timer);
    this.running?.abort();
  }
}
