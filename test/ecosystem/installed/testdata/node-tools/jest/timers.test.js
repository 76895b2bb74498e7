/* global expect, jest, test */
// Runs with fake timers that the test enables, and with those that Jest installs before it loads any module.
const { execSync } = require("node:child_process");
const { setTimeout: reallySleep } = require("node:timers/promises");
const { Client, LockHeldError } = require("ticketlock");

const locks = Client.fromEnvironment();

test("advancing fake timers by a day costs no lock", async () => {
  jest.useFakeTimers();
  await locks.withLock("advanced", async (held) => {
    jest.advanceTimersByTime(86_400_000);
    held.check();
    await expect(locks.acquire("advanced", { waitMs: 0 })).rejects.toBeInstanceOf(LockHeldError);
    await jest.runAllTimersAsync();
    expect(held.signal.aborted).toBe(false);
  });
});

test("a lock is renewed while fake timers stand still, also if the event loop is blocked", async () => {
  jest.useFakeTimers();
  await locks.withLock("renewed", { leaseMs: 3000 }, async (held) => {
    await reallySleep(3500);
    execSync("sleep 3.5");
    held.check();
  });
}, 30_000);
