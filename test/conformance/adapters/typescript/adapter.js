// The adapter through which the conformance suite drives client/typescript. ../../README.md describes its commands and events.
const { EventEmitter, on } = require("node:events");
const { writeSync } = require("node:fs");
const { createInterface } = require("node:readline");
const ticketlock = require("../../../../client/typescript");

const CANNOT = {
  block: "a blocked event loop renews nothing",
  block_log: "a log handler that never returns blocks the event loop",
};
const ERRORS = {
  held: ticketlock.LockHeldError,
  lost: ticketlock.LockLostError,
  unavailable: ticketlock.UnavailableError,
  secret: ticketlock.AuthenticationError,
  unsupported: ticketlock.UnsupportedError,
  work: class WorkError extends Error {},
};
const CAUSES = { "no-answer": "no_answer", "not-held": "not_held", "secret-refused": "secret" };

/** Writes at once, since the work may go on without yielding. */
function emit(event, fields) {
  writeSync(1, `${JSON.stringify({ event, ...fields })}\n`);
}

const logger = { warn: (message) => emit("log", { message }) };
const client = ticketlock.Client.fromEnvironment(process.env.CONFORMANCE_DEFAULT_LOG ? {} : { logger });

class Call {
  controller = new AbortController();
  inbox = new EventEmitter();
  orders = on(this.inbox, "order");

  constructor(command) {
    this.command = command;
  }

  emit(event, fields) {
    emit(event, { call: this.command.call, ...fields });
  }

  async run() {
    const { keys, wait_ms: waitMs, lease_ms: leaseMs, at_least_ms: atLeastMs, note, limit, shared } = this.command;
    const options = { waitMs, leaseMs, atLeastMs, note, limit, shared, signal: this.controller.signal };
    try {
      await (this.command.do === "call" ? client.withLock(keys, options, (held) => this.work(held)) : this.holdMany(keys, options));
      this.emit("ended", { errors: [] });
    } catch (error) {
      this.emit("ended", this.describe(error));
    }
  }

  async work(held) {
    const interrupted = () => this.emit("interrupted");
    held.signal.addEventListener("abort", interrupted);
    this.emit("working", { token: String(held.token), place: held.place });
    for await (const [order] of this.orders) {
      switch (order.do) {
        case "check_after_pause":
          spinUntilPaused(order.ms, () => this.emit("spinning"));
        // falls through
        case "check":
          this.emit("checked", { valid: held.valid });
          break;
        case "release_later":
          await held.releaseAfter(order.ms);
          this.emit("released");
          break;
        case "finish":
          held.signal.removeEventListener("abort", interrupted);
          if (order.fail) {
            throw new ERRORS.work("the work has failed");
          }
          return;
        default:
          throw new Error(`unknown command ${order.do}`);
      }
    }
  }

  async holdMany(keys, options) {
    const locks = await Promise.all(keys.map((key) => client.acquire(key, options)));
    this.emit("working");
    await this.orders.next();
    await Promise.all(locks.map((held) => held.release()));
  }

  describe(error) {
    const errors = Object.keys(ERRORS).filter((name) => error instanceof ERRORS[name] || error.cause instanceof ERRORS[name]);
    if (error === this.controller.signal.reason) {
      errors.push("cancelled");
    }
    return {
      errors: errors.length > 0 ? errors : ["other"],
      message: error.message,
      cause: CAUSES[error.reason],
      holder: error.holder && { note: error.holder.note, held_ms: error.holder.heldMs },
    };
  }
}

/** Reads the clock before it announces itself, since the pause may follow at once. */
function spinUntilPaused(gap, announce) {
  let last = performance.now();
  announce();
  for (let now = performance.now(); now - last < gap; now = performance.now()) {
    last = now;
  }
}

const calls = new Map();
createInterface({ input: process.stdin })
  .on("line", (line) => {
    const command = JSON.parse(line);
    if (command.do === "call" || command.do === "hold_many") {
      calls.set(command.call, new Call(command));
      calls.get(command.call).run();
    } else if (command.do === "exit") {
      process.stdin.unref();
    } else if (command.do === "cancel") {
      calls.get(command.call).controller.abort();
    } else {
      calls.get(command.call).inbox.emit("order", command);
    }
  })
  .on("close", () => client.close());
emit("ready", { cannot: CANNOT });
