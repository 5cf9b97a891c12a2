// An editor shows the comments of the declarations on hover, so each public option needs one.

import { readFileSync } from "node:fs";
import { basename, join } from "node:path";
import * as ts from "typescript/ast";
import { API } from "typescript/sync";
import { test } from "vitest";
import { root, startProcess } from "./helpers.mjs";

/** Returns the fields of the types for options and settings, and of the objects that methods take. */
function optionsIn(node) {
  const { parent } = node;
  const isNamed = ts.isInterfaceDeclaration(node) && /(Options|.Settings)$/.test(node.name.text);
  const isArgument =
    ts.isTypeLiteralNode(node) && ts.findAncestor(parent, ts.isParameterDeclaration) && ts.findAncestor(parent, ts.isClassLikeDeclaration);
  const options = isNamed || isArgument ? [...node.members] : [];
  node.forEachChild((child) => void options.push(...optionsIn(child)));
  return options;
}

test("each option has a meaning and a default in the declarations", ({ expect, onTestFinished }) => {
  const compiler = new API();
  onTestFinished(() => compiler.close());
  const read = (name) => readFileSync(join(root, "dist", name), "utf8");
  const publicFiles = new Set(["testing", ...[...read("index.d.ts").matchAll(/from "\.\/(.+)\.js"/g)].map(([, name]) => name)]);
  const options = [...publicFiles].flatMap((name) =>
    optionsIn(compiler.createSourceFile(`/${name}.d.ts`, read(`${name}.d.ts`)).sourceFile),
  );
  const nameOf = (option) => `${basename(option.getSourceFile().fileName, ".d.ts")}: ${option.name.text}`;
  expect(options.map(nameOf)).toEqual(expect.arrayContaining(["queue-settings: fifo", "queue: existOk", "testing: program"]));

  const commentOf = (option) => ts.getTextOfJSDocComment(option.jsDoc?.[0]?.comment) ?? "";
  const isExplained = (option) => (option.postfixToken ? /\.\s+Default: / : /\w/).test(commentOf(option));
  expect(options.filter((option) => !isExplained(option)).map(nameOf)).toEqual([]);
});

test("the program of the README prints what it shows", async (t) => {
  const [, code, output] = readFileSync(join(root, "README.md"), "utf8").match(/^```js\n(.*?)^```\n```text\n(.*?)^```/ms);
  const program = startProcess(t, ["--input-type=module", "-e", code]);
  await program.succeeds();
  t.expect(program.stdout).toBe(output);
});
