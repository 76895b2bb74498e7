// The deputy's thread trusts the CAs that its owner trusts, however the program has come to trust them.
const assert = require("node:assert/strict");
const { execFile, execFileSync } = require("node:child_process");
const { once } = require("node:events");
const { mkdtempSync, readFileSync, rmSync, writeFileSync } = require("node:fs");
const { connect } = require("node:net");
const { tmpdir } = require("node:os");
const { join } = require("node:path");
const { after, describe, test } = require("node:test");
const { createServer } = require("node:tls");
const { promisify } = require("node:util");
const { start } = require("./helpers.js");

const folder = mkdtempSync(join(tmpdir(), "ticketlock-"));
after(() => rmSync(folder, { recursive: true }));

const [first, second] = ["first", "second"].map((name) => {
  execFileSync(process.env.TICKETLOCK_TICKETD, ["certs", "127.0.0.1", "--dir", join(folder, name)], { stdio: "ignore" });
  const read = (file) => readFileSync(join(folder, name, "127.0.0.1", file), "utf8");
  return { cert: read("tls.crt"), key: read("tls.key"), root: read("ca.crt") };
});
const both = join(folder, "both.crt");
writeFileSync(both, first.root + second.root);

/**
 * Blocks a program's event loop under a lock, and returns "renewed" or why the work was told to stop. The server changes to the second
 * CA after the owner's connection, so the thread meets one that the owner never has.
 */
async function block(t, { flags = [], env = {}, before = "", between = "" }) {
  const { server } = await start(t);
  const front = createServer(first, (near) => {
    front.setSecureContext(second);
    const far = connect(Number(server.address.split(":")[1]), "127.0.0.1");
    near.on("error", () => far.destroy()).pipe(far).on("error", () => near.destroy()).pipe(near);
  }).listen(0, "127.0.0.1");
  t.after(() => front.close());
  await once(front, "listening");
  const program = `
    const trust = (...roots) => require("node:tls").setDefaultCACertificates(roots);
    const [first, second] = ${JSON.stringify([first.root, second.root])};
    ${before}
    const client = new (require("ticketlock").Client)("127.0.0.1:${front.address().port}", { tls: true });
    client.withLock("early", () => { ${between} }).then(() => client.withLock("k", { leaseMs: 12_000 }, require("./helpers.js").renewedWhileBlocked))
      .then(() => console.log("renewed"), (error) => console.log(error.message));`;
  const options = { cwd: __dirname, env: { ...process.env, ...env }, timeout: 60_000 };
  return (await promisify(execFile)(process.execPath, [...flags, "-e", program], options)).stdout.trim();
}

describe("The thread trusts", { concurrency: 3 }, () => {
  const system = { SSL_CERT_FILE: both };
  for (const [way, settings] of Object.entries({
    "--use-system-ca": { flags: ["--use-system-ca"], env: system },
    "--use-system-ca in NODE_OPTIONS": { env: { ...system, NODE_OPTIONS: "--use-system-ca" } },
    "NODE_USE_SYSTEM_CA": { env: { ...system, NODE_USE_SYSTEM_CA: "1" } },
    "--use-openssl-ca": { flags: ["--use-openssl-ca"], env: system },
    "--use-openssl-ca in NODE_OPTIONS": { env: { ...system, NODE_OPTIONS: "--use-openssl-ca" } },
    "--use-openssl-ca beside other CAs": { flags: ["--use-openssl-ca"], env: { ...system, NODE_EXTRA_CA_CERTS: join(folder, "first/ca/ca.crt") } },
    "NODE_EXTRA_CA_CERTS": { env: { NODE_EXTRA_CA_CERTS: both } },
    "setDefaultCACertificates": { before: "trust(first, second);" },
    "a CA that is added while it runs": { before: "trust(first);", between: "trust(first, second);" },
  })) {
    test(way, async (t) => assert.equal(await block(t, settings), "renewed"));
  }

  test("no CA that the program has removed", async (t) => {
    assert.match(await block(t, { env: { NODE_EXTRA_CA_CERTS: both }, before: "trust(first);" }), /told to stop.*certificate/);
  });
});
