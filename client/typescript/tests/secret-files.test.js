const assert = require("node:assert/strict");
const { mkdtempDisposableSync, readFileSync, writeFileSync } = require("node:fs");
const { tmpdir } = require("node:os");
const { join } = require("node:path");
const { test } = require("node:test");
const { Credentials } = require("../dist/credentials.js");

const secretIn = (secretFile) => new Credentials({ secretFile }).secret.toString("latin1");

test("a secret file is read as all other programs read it", (t) => {
  const folder = mkdtempDisposableSync(join(tmpdir(), "ticketlock-"));
  t.after(folder.remove);
  const file = join(folder.path, "secret");
  for (const line of readFileSync(join(__dirname, "../../testdata/secrets.txt"), "utf8").match(/^[^#\n].*/gm)) {
    const [contents, expected, size = 0] = line.split(/ +/).map(unescape);
    writeFileSync(file, contents.padEnd(size, "\n"), "latin1");
    if (expected.startsWith("!")) {
      assert.throws(() => secretIn(file), new RegExp(expected.slice(1)), line);
    } else {
      assert.equal(secretIn(file), expected, line);
    }
  }
});

test("a secret file without an end is refused", () => {
  assert.throws(() => secretIn("/dev/zero"), /too large/);
});
