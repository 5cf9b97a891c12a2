// Converts the output of tsc for loaders that cannot require an ES module, such as Jest. The thread stays an ES module.

import { readFileSync, writeFileSync } from "node:fs";
import { buildSync } from "esbuild";

buildSync({
  entryPoints: ["dist/*.js", ...["net", "values", "steps", "engine", "children", "app"].map((folder) => `dist/${folder}/*.js`)],
  outdir: "dist/commonjs",
  format: "cjs",
  platform: "node",
  // In those folders, this URL is dist/commonjs/. So a path that begins with "../" finds the same ES module in both builds.
  define: { "import.meta.url": "original.url" },
  banner: { js: `"use strict";\nconst original = { get url() { return require("node:url").pathToFileURL(__dirname + "/../"); } };` },
});
// superjson is only an ES module, so this build contains it, with its license.
buildSync({
  entryPoints: ["dist/values/superjson.js"],
  outdir: "dist/commonjs/values",
  format: "cjs",
  platform: "node",
  bundle: true,
  banner: { js: `/*\n${readFileSync("node_modules/superjson/LICENSE", "utf8")}*/` },
});
writeFileSync("dist/commonjs/package.json", '{ "type": "commonjs" }\n');

// With "module": "node16", a CommonJS file may import only CommonJS types. These files point to the types of
// the ES module instead of copying them, so that a class is the same type in a project with both kinds of files.
for (const entry of ["index", "testing"]) {
  const text = `// @ts-ignore: only the types come from the ES module.\nexport * from "../${entry}.js";\n`;
  writeFileSync(`dist/commonjs/${entry}.d.ts`, text);
}
