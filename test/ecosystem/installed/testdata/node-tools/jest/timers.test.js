/* global expect, jest, test */
// Runs with fake timers that the test enables, and with those that Jest installs before it loads any module.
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

test("a lock is renewed while fake timers stand still", async () => {
  jest.useFakeTimers();
  await locks.withLock("renewed", { leaseMs: 3000 }, async (held) => {
    await reallySleep(3500);
    held.check();
  });
}, 30_000);
