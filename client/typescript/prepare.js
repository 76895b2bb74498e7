// Compiles the package. npm runs this when it installs or packs this folder, but does not always install the
// compiler first.
const { execFileSync, execSync } = require("node:child_process");
const { existsSync, readFileSync, rmSync, writeFileSync } = require("node:fs");

process.chdir(__dirname);
const compiler = "node_modules/@typescript/native/bin/tsc";
const stdio = ["ignore", process.stderr, process.stderr]; // standard output belongs to the npm that runs this
if (!existsSync(compiler)) {
  execSync("npm ci --prefix . --global=false --include=dev --include=optional --ignore-scripts --no-audit --no-fund", { stdio });
}
rmSync("dist", { recursive: true, force: true });
execFileSync(process.execPath, [compiler], { stdio });

// A bundle that is an ES module has no `require`, with which CommonJS would load Node's own modules. So bundlers get this second
// copy, through the condition "module" in package.json. Node itself ignores that condition.
const forBundlers = ["--module", "esnext", "--moduleResolution", "bundler", "--outDir", "dist/esm", "--declaration", "false", "--noCheck"];
execFileSync(process.execPath, [compiler, ...forBundlers], { stdio });
writeFileSync("dist/esm/package.json", '{ "type": "module" }\n');

// The deputy's thread gets its modules as one text, which every bundler keeps as it is.
const modules = new Map();
(function add(name) {
  if (!modules.has(name)) {
    modules.set(name, readFileSync(`dist/${name}`, "utf8"));
    [...modules.get(name).matchAll(/require\("(\.\/.+?)"\)/g)].forEach(([, imported]) => add(imported));
  }
})("./deputy-thread.js");
const source = JSON.stringify(`const loaded = {}, modules = {
${[...modules].map(([name, text]) => `"${name}"(exports, require) {\n${text.replace(/^ +/gm, "")}},`).join("\n")}
};
function load(name) {
  if (modules[name] && !loaded[name]) modules[name](loaded[name] = {}, load);
  return loaded[name] ?? require(name);
}
load("./deputy-thread.js");`);
writeFileSync("dist/deputy-source.js", `exports.SOURCE = ${source};\n`);
writeFileSync("dist/esm/deputy-source.js", `export const SOURCE = ${source};\n`);
