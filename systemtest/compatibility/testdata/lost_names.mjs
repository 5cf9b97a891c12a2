// Prints what the TypeScript library has lost since a release, and the type errors of programs:
//
//   lost_names.mjs RELEASED-PACKAGE TODAYS-PACKAGE PROGRAM...
//
// It writes a statement about each exported name and each member, and lets the compiler check them.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, join } from "node:path";

const [released, today, ...programs] = process.argv.slice(2);
const require = createRequire(join(today, "package.json"));
const ts = require("typescript");

/** Programs create values of these types, so the types may only get wider. All others may only get narrower. */
const inputs = /Options$|Settings$|^(Message|Logger|Schema|IfExists|Middleware|Module|QueueUpdate)$/;

const options = {
  strict: true,
  skipLibCheck: true,
  module: ts.ModuleKind.NodeNext,
  target: ts.ScriptTarget.ES2022,
  lib: ["lib.es2023.d.ts"],
  typeRoots: [join(today, "node_modules/@types")],
};
const host = ts.createCompilerHost(options);
host.readFile = (path) => {
  const text = ts.sys.readFile(path)?.replaceAll("#private;", ""); // or else no two classes would match
  if (path !== join(released, "dist/test-run.d.ts")) return text;
  // A program can pass only a Queue or AppJob that today's library has made. These classes have their own statements.
  return text.replace(/"\.\/(queue\.js|app\/declared\.js)"/g, (_, file) => JSON.stringify(join(today, "dist", file)));
};

const entries = Object.entries(require(join(released, "package.json")).exports).filter(([, entry]) => entry.types);
const roots = entries.map(([, entry]) => join(released, entry.types));
const old = ts.createProgram(roots, { ...options, types: [] }, host);
const checker = old.getTypeChecker();

const statements = [];
for (const [i, [path, entry]] of entries.entries()) {
  statements.push([path, `import * as Old${i} from ${JSON.stringify(join(released, entry.default))};`]);
  statements.push([path, `import * as New${i} from "${join("fastqueue", path)}";`]);
  for (const exported of checker.getExportsOfModule(checker.getSymbolAtLocation(old.getSourceFile(roots[i])))) {
    const { name } = exported;
    const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    const isOnlyType = exported.declarations.some(ts.isTypeOnlyExportDeclaration);
    if (symbol.flags & ts.SymbolFlags.Value && !isOnlyType) {
      // No two unique symbols have the same type.
      const isUnique = checker.getTypeOfSymbol(symbol).flags & ts.TypeFlags.UniqueESSymbol;
      statements.push([name, `New${i}.${name} satisfies ${isUnique ? "symbol" : `typeof Old${i}.${name}`};`]);
    }
    if (!(symbol.flags & ts.SymbolFlags.Type)) continue;

    const parameters = symbol.declarations[0].typeParameters?.map((one, n) => one.constraint?.getText() ?? `"${n}"`);
    const [before, now] = ["Old", "New"].map((version) => `${version}${i}.${name}${parameters ? `<${parameters}>` : ""}`);
    statements.push([name, inputs.test(name) ? `(x: ${before}): ${now} => x;` : `(x: ${now}): ${before} => x;`]);
    const type = checker.getDeclaredTypeOfSymbol(symbol);
    for (const member of type.isUnion() ? [] : type.getProperties()) {
      if (member.name.startsWith("__@")) continue; // its key is a symbol, which the statement above covers
      statements.push([`${name}.${member.name}`, `(x: ${now}) => x["${member.name}"];`]);
    }
  }
}
assert(statements.length > 200, `found only ${statements.length} statements`);

const comparison = join(dirname(programs[0]), "comparison.mts");
writeFileSync(comparison, statements.map(([, code]) => code).join("\n"));
for (const { file, start, messageText } of ts.getPreEmitDiagnostics(ts.createProgram([comparison, ...programs], options, host))) {
  const line = file?.getLineAndCharacterOfPosition(start).line;
  const where = file?.fileName === comparison ? statements[line][0] : `${basename(file?.fileName ?? "")}:${line + 1}`;
  console.log(`${where}: ${ts.flattenDiagnosticMessageText(messageText, "")}`);
}
