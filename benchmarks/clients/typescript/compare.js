// Compares ticketlock on ticketd with redlock on Redis, in alternating rounds. It fails if a ratio is below its target.
const { spawn } = require("node:child_process");
const { once } = require("node:events");
const { createServer } = require("node:net");
const { join } = require("node:path");
const { createInterface } = require("node:readline");
const { parseArgs } = require("node:util");

/** The lowest acceptable ratio for each number of callers. */
const TARGETS = new Map([[1, 0.9], [64, 2]]);
/** Gives the compiler time to optimise each side. */
const WARM_UP_SECONDS = 2;

const defaults = { rounds: "30", seconds: "1", "server-cpus": "0", "client-cpus": "1" };
const { values: flags } = parseArgs({
  options: Object.fromEntries(Object.entries(defaults).map(([name, value]) => [name, { type: "string", default: value }])),
});
const rounds = Number(flags.rounds);
const seconds = Number(flags.seconds);
if (!(Number.isInteger(rounds) && rounds > 0 && seconds > 0)) {
  throw new RangeError("--rounds and --seconds must be positive numbers");
}

/** Starts a program on some processors. It ends with this one, and the reverse. */
function startOn(cpus, command, stdio) {
  const child = spawn("taskset", ["--cpu-list", cpus, ...command], { stdio });
  process.on("exit", () => child.kill());
  child.on("exit", () => {
    throw new Error(`${command.join(" ")} has ended`);
  });
  return child;
}

async function freePort() {
  const listener = createServer().listen(0, "127.0.0.1");
  await once(listener, "listening");
  const { port } = listener.address();
  await once(listener.close(), "close");
  return port;
}

/** Starts a server and its client, and returns a function that runs a round. */
async function startSide(name, commandFor, readyLine) {
  const port = await freePort();
  const server = startOn(flags["server-cpus"], commandFor(port), ["ignore", "pipe", "pipe"]);
  await new Promise((resolve) => {
    for (const input of [server.stdout, server.stderr]) {
      createInterface({ input }).on("line", (line) => readyLine.test(line) && resolve());
    }
  });
  const load = startOn(flags["client-cpus"], [process.execPath, join(__dirname, "load.js"), name, port], ["ignore", 1, 2, "ipc"]);
  return async (round) => {
    load.send(round);
    return (await once(load, "message"))[0];
  };
}

function median(values) {
  const sorted = values.toSorted((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1] + sorted[sorted.length >> 1]) / 2;
}

function describe(results) {
  const [rate, microseconds] = ["rate", "microseconds"].map((figure) => median(results.map((result) => result[figure])));
  return `${rate.toFixed(0)} pairs/s, ${microseconds.toFixed(1)} µs of processor time each`;
}

async function main() {
  const ticketd = (port) => ["bin/ticketd", "serve", "--memory", `--listen=127.0.0.1:${port}`, "--http=127.0.0.1:0", "--log-format=json"];
  const redis = (port) => ["redis-server", "--bind", "127.0.0.1", "--port", port, "--save", "", "--appendonly", "no"];
  const sides = [await startSide("ticketlock", ticketd, /"msg":"ready"/), await startSide("redlock", redis, /Ready to accept/)];
  let allMet = true;
  for (const [callers, target] of TARGETS) {
    for (const side of sides) {
      await side({ callers, seconds: WARM_UP_SECONDS });
    }
    const results = [[], []];
    for (let round = 0; round < rounds; round++) {
      for (const side of round % 2 ? [1, 0] : [0, 1]) {
        results[side].push(await sides[side]({ callers, seconds }));
      }
    }
    const [ours, theirs] = results;
    const ratios = ours.map(({ rate }, round) => rate / theirs[round].rate);
    const range = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
    console.log(`${callers} at a time: ratio ${median(ratios).toFixed(2)} (${range}), target ${target}`);
    console.log(`  ticketlock: ${describe(ours)}\n  redlock:    ${describe(theirs)}`);
    allMet &&= median(ratios) >= target;
  }
  process.exit(allMet ? 0 : 1);
}

process.on("SIGTERM", () => process.exit(1));
main();
