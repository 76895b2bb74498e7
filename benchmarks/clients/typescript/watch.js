// Watches the benchmark's election, and prints each leader's note once all watches have seen it. They share one client.
//   watch.js watches COUNT ADDRESSES CA_FILE SECRET_FILE
const { Client } = require("../../../client/typescript");

const KEY = "bench/election";
const [count, addresses, caFile, secretFile] = process.argv.slice(3);
const watches = Number(count);
const client = new Client(addresses.split(","), { caFile, secretFile });
const seenBy = new Map();

async function watch() {
  for await (const { holder, contactLost } of client.watch(KEY)) {
    if (contactLost) {
      throw contactLost;
    }
    if (holder?.note) {
      see(holder.note);
    }
  }
}

function see(note) {
  const seen = (seenBy.get(note) ?? 0) + 1;
  seenBy.set(note, seen);
  if (seen === watches) {
    console.log(JSON.stringify({ note, at_us: Number(process.hrtime.bigint() / 1000n) }));
  }
}

for (let started = 0; started < watches; started++) {
  watch(); // a rejection ends the program
}
process.stdin.on("end", () => process.exit()).resume();
