// Serves the built application on loopback, and prints the answers of its route and its page.
import { once } from "node:events";
import { createServer } from "node:http";
import next from "next";

const application = next({ dir: "next" });
await application.prepare();
const server = createServer(application.getRequestHandler()).listen(0, "127.0.0.1");
await once(server, "listening");
for (const path of ["route", "page"]) {
  const response = await globalThis.fetch(`http://127.0.0.1:${server.address().port}/${path}`);
  console.log(`${path}: ${/\w+ copy, instanceof \w+/.exec(await response.text())?.[0]}`);
}
process.exit();
