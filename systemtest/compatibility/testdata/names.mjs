// Prints the exported names of the TypeScript library, with their members: names.mjs PACKAGE

import { createRequire } from "node:module";
import { join } from "node:path";

const library = process.argv[2];
const require = createRequire(join(library, "package.json"));
const ts = require("typescript");

const entries = Object.entries(require("./package.json").exports).filter(([, entry]) => entry.types);
const roots = entries.map(([, entry]) => join(library, entry.types));
const program = ts.createProgram(roots, { module: ts.ModuleKind.NodeNext, lib: ["lib.es2023.d.ts"], types: [] });
const checker = program.getTypeChecker();

for (const [i, [path]] of entries.entries()) {
  const module = checker.getSymbolAtLocation(program.getSourceFile(roots[i]));
  for (const exported of checker.getExportsOfModule(module)) {
    const name = `${join("fastqueue", path)}.${exported.name}`;
    console.log(name);
    const type = checker.getDeclaredTypeOfSymbol(exported);
    for (const member of type.isUnion() ? [] : type.getProperties()) {
      // The compiler numbers the members whose keys are symbols or private.
      if (/^[a-z]/i.test(member.name)) console.log(`${name}.${member.name}`);
    }
  }
}
