// A relay for a worker thread, so that a test whose event loop is blocked can cause an outage. It passes requests while `state[0]` is
// not 0. Once it has refused some, it counts those for "key1" in `state[1]`, and so on.
const { connect, createServer } = require("node:net");
const { parentPort, workerData: { state, address } } = require("node:worker_threads");

let hasRefused = false;
const gate = createServer((near) => {
  const far = connect(Number(address.split(":")[1]), "127.0.0.1");
  far.on("error", () => near.destroy()).pipe(near);
  near.on("error", () => {}).on("close", () => far.destroy()).on("data", (data) => {
    if (Atomics.load(state, 0) === 0) {
      hasRefused = true;
      near.destroy();
      return;
    }
    for (const [, number] of hasRefused ? data.toString("latin1").matchAll(/key(\d)/g) : []) {
      Atomics.add(state, Number(number), 1);
    }
    far.write(data);
  });
}).listen(0, "127.0.0.1", () => parentPort.postMessage(`127.0.0.1:${gate.address().port}`));
