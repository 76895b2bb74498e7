const assert = require("node:assert/strict");
const { readFileSync } = require("node:fs");
const { join } = require("node:path");
const { test } = require("node:test");
const timers = require("../dist/timers.js");

test("the timers are those of all clients", () => {
  const lines = readFileSync(join(__dirname, "../../testdata/timers.txt"), "utf8").matchAll(/^(\w+) +(\d+)$/gm);
  assert.deepEqual({ ...timers }, Object.fromEntries([...lines].map(([, name, ms]) => [name, Number(ms)])));
});
