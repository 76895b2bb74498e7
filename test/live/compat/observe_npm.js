// Prints the facts of the npm package in a directory for packages_test.go, one "subject => value" a line.
//   node observe_npm.js DIRECTORY
const { realpathSync } = require("node:fs");
const { createRequire } = require("node:module");
const path = require("node:path");
const { pathToFileURL } = require("node:url");

const tools = path.resolve(__dirname, "../../../client/typescript/node_modules");
const ts = require(path.join(tools, "typescript"));

const root = realpathSync(process.argv[2]); // Node resolves links, and isOurs compares paths
const fromPackage = createRequire(path.join(root, "package.json"));
const manifest = fromPackage("./package.json");
const entryPoints = Object.keys(manifest.exports).map((subpath) => path.posix.join(manifest.name, subpath));
const declarationsOf = (entryPoint) => fromPackage.resolve(entryPoint).replace(/\.js$/, ".d.ts");
const modules = entryPoints.filter((entryPoint) => !entryPoint.endsWith(".json"));
const program = ts.createProgram(modules.map(declarationsOf), {
  strict: true,
  target: ts.ScriptTarget.ES2025,
  module: ts.ModuleKind.NodeNext,
  lib: ["lib.es2025.d.ts", "lib.esnext.disposable.d.ts"],
  typeRoots: [path.join(tools, "@types")],
  types: ["node"],
});
const checker = program.getTypeChecker();

const fact = (subject, value) => console.log(`${subject} => ${value}`);
const describe = (type) => checker.typeToString(type, undefined, ts.TypeFormatFlags.NoTruncation | ts.TypeFormatFlags.InTypeAlias).replaceAll(" => ", " -> ");
const modifiers = (declaration) => ts.getCombinedModifierFlags(declaration);
const isPublic = (declaration) => !(modifiers(declaration) & ts.ModifierFlags.Private) && !(declaration.name && ts.isPrivateIdentifier(declaration.name));
const isOurs = (declaration) => declaration.getSourceFile().fileName.startsWith(path.join(root, "dist"));

/** Each member of a union is a fact of its own, so that one can be added. */
function observeType(subject, type) {
  for (const member of type.isUnion() ? type.types : [type]) {
    fact(subject, describe(member));
  }
}

/** An overload goes by the number of arguments that it needs, so that an optional parameter can be added. */
function observeSignatures(name, signatures) {
  for (const signature of signatures.filter(({ declaration }) => !declaration || isPublic(declaration))) {
    const required = signature.parameters.filter((p) => !checker.isOptionalParameter(p.valueDeclaration));
    const subject = `${name}(${required.length} required)`;
    observeType(`${subject} returns`, signature.getReturnType());
    signature.parameters.forEach((p, i) => observeType(`${subject} parameter ${i + 1}`, checker.getTypeOfSymbol(p)));
  }
}

function observeMembers(name, type) {
  observeSignatures(name, type.getCallSignatures());
  observeSignatures(`new ${name}`, type.getConstructSignatures());
  for (const member of type.getProperties()) {
    const declaration = member.valueDeclaration;
    if (!declaration || !isOurs(declaration) || !isPublic(declaration)) {
      continue;
    }
    const subject = `${name}.${checker.symbolToString(member)}`;
    if (member.flags & ts.SymbolFlags.Method) {
      observeSignatures(subject, checker.getTypeOfSymbol(member).getCallSignatures());
      continue;
    }
    fact(subject, member.flags & ts.SymbolFlags.Optional ? "optional" : "present");
    if (member.flags & (ts.SymbolFlags.Property | ts.SymbolFlags.SetAccessor) && !(modifiers(declaration) & ts.ModifierFlags.Readonly)) {
      fact(subject, "writable");
    }
    observeType(subject, checker.getTypeOfSymbol(member));
  }
}

function observeBases(name, type) {
  for (const base of type.isClassOrInterface() ? checker.getBaseTypes(type) : []) {
    fact(name, `extends ${base.symbol.name}`);
    observeBases(name, base);
  }
}

function observeDeclaration(name, symbol) {
  if (symbol.flags & ts.SymbolFlags.Value) {
    fact(name, "declared as a value");
    observeMembers(name, checker.getTypeOfSymbol(symbol));
  }
  if (symbol.flags & ts.SymbolFlags.Type) {
    const type = checker.getDeclaredTypeOfSymbol(symbol);
    fact(name, "declared as a type");
    observeBases(name, type);
    if (type.flags & ts.TypeFlags.Object) {
      observeMembers(`${name}#`, type);
    } else {
      observeType(name, type);
    }
  }
}

async function observeModule(entryPoint) {
  const required = fromPackage(entryPoint);
  const imported = await import(pathToFileURL(fromPackage.resolve(entryPoint)));
  for (const name of Object.keys(required).sort()) {
    fact(`${entryPoint} ${name}`, `require gives ${typeof required[name]}`);
    fact(`${entryPoint} ${name}`, `import gives ${typeof imported[name]}`);
  }
  for (const symbol of checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(declarationsOf(entryPoint))))) {
    observeDeclaration(`${entryPoint} ${symbol.name}`, symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol);
  }
}

async function main() {
  entryPoints.forEach((entryPoint) => fact(entryPoint, "entry point"));
  for (const entryPoint of modules) {
    await observeModule(entryPoint);
  }
}

main();
