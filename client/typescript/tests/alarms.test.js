const assert = require("node:assert/strict");
const { test } = require("node:test");
const { Alarms, Reminder } = require("../dist/alarms.js");

test("alarms that were set, moved and cancelled ring in the order of their times", async () => {
  const alarms = new Alarms(() => {});
  const rung = [];
  const all = Array.from({ length: 1000 }, () => new Reminder(function () {
    rung.push(this.dueAt);
  }));
  const pending = new Set();
  for (let step = 0; step < 10_000; step++) {
    const alarm = all[(step * step * 31 + step) % 997];
    if (step % 3 === 0) {
      alarms.cancel(alarm);
      pending.delete(alarm);
    } else {
      alarms.set(alarm, -((step * 7919) % 1009) - 1); // all are in the past
      pending.add(alarm);
    }
  }
  alarms.keepAlive();
  await new Promise((resolve) => alarms.set(new Reminder(resolve), 0));
  assert.deepEqual(rung, [...pending].map(({ dueAt }) => dueAt).sort((a, b) => a - b));
});
