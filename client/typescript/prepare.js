// Compiles the package. npm runs this when it installs or packs this folder, but does not always install the
// compiler first.
const { execFileSync, execSync } = require("node:child_process");
const { existsSync, rmSync, writeFileSync } = require("node:fs");

process.chdir(__dirname);
const compiler = "node_modules/typescript/bin/tsc";
const stdio = ["ignore", process.stderr, process.stderr]; // standard output belongs to the npm that runs this
if (!existsSync(compiler)) {
  execSync("npm ci --prefix . --global=false --include=dev --ignore-scripts --no-audit --no-fund", { stdio });
}
rmSync("dist", { recursive: true, force: true });
execFileSync(process.execPath, [compiler], { stdio });

// A bundle that is an ES module has no `require`, with which CommonJS would load Node's own modules. So bundlers get this second
// copy, through the condition "module" in package.json. Node itself ignores that condition.
const forBundlers = ["--module", "es2022", "--moduleResolution", "bundler", "--outDir", "dist/esm", "--declaration", "false", "--noCheck"];
execFileSync(process.execPath, [compiler, ...forBundlers], { stdio });
writeFileSync("dist/esm/package.json", '{ "type": "module" }\n');
