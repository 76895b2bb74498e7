const assert = require("node:assert/strict");
const { test } = require("node:test");
const { Alarms, Reminder } = require("../dist/alarms.js");
const { now, setTimeout } = require("../dist/clock.js");
const { block } = require("./helpers.js");

test("if the loop blocks after the timer has fired, only the alarms that judge a server wait for its next turn", async () => {
  let turn = 0;
  const alarms = new Alarms(() => turn++);
  const order = [];
  alarms.keepAlive();
  await new Promise((resolve) => {
    // Both timers fire in one turn, and this one's immediate comes first.
    setTimeout(() => setImmediate(() => {
      const judge = new Reminder(() => resolve(order.push(`judge in turn ${turn}`)));
      Object.defineProperty(judge, "judgesServer", { value: true });
      block(2);
      alarms.set(judge, now());
      alarms.set(new Reminder(() => order.push(`renewal in turn ${turn}`)), now());
      block(2);
    }), 1);
    alarms.set(new Reminder(() => {}), 0);
    block(5);
  });
  assert.deepEqual(order, ["renewal in turn 1", "judge in turn 2"]);
});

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
