// An editor shows the comments of the declarations on hover, so each public option needs one.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { test } from "vitest";
import { root, startProcess } from "./helpers.mjs";

/** Returns the fields of the types for options and settings, and of the objects that methods take. */
function optionsIn(node) {
  const { parent } = node;
  const isNamed = ts.isInterfaceDeclaration(node) && /(Options|.Settings)$/.test(node.name.text);
  const isArgument = ts.isTypeLiteralNode(node) && ts.findAncestor(parent, ts.isParameter) && ts.findAncestor(parent, ts.isClassLike);
  const options = isNamed || isArgument ? [...node.members] : [];
  ts.forEachChild(node, (child) => void options.push(...optionsIn(child)));
  return options;
}

test("each option has a meaning and a default in the declarations", ({ expect }) => {
  const read = (name) => readFileSync(join(root, "dist", name), "utf8");
  const publicFiles = new Set(["testing", ...[...read("index.d.ts").matchAll(/from "\.\/(.+)\.js"/g)].map(([, name]) => name)]);
  const options = [...publicFiles].flatMap((name) =>
    optionsIn(ts.createSourceFile(name, read(`${name}.d.ts`), ts.ScriptTarget.Latest, true)),
  );
  const nameOf = (option) => `${option.getSourceFile().fileName}: ${option.name.text}`;
  expect(options.map(nameOf)).toEqual(expect.arrayContaining(["queue-settings: fifo", "queue: existOk", "testing: program"]));

  const isExplained = (option) => (option.questionToken ? /\.\s+Default: / : /\w/).test(option.jsDoc?.[0].comment ?? "");
  expect(options.filter((option) => !isExplained(option)).map(nameOf)).toEqual([]);
});

test("the program of the README prints what it shows", async (t) => {
  const [, code, output] = readFileSync(join(root, "README.md"), "utf8").match(/^```js\n(.*?)^```\n```text\n(.*?)^```/ms);
  const program = startProcess(t, ["--input-type=module", "-e", code]);
  await program.succeeds();
  t.expect(program.stdout).toBe(output);
});
