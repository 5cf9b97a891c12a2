// The programs of docs/typescript.md, with the package from its tarball.

import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "vitest";
import { newFolder, root, startProcess } from "./helpers.mjs";

const guide = readFileSync(join(root, "../../docs/typescript.md"), "utf8");
const blocks = [...guide.matchAll(/^```ts\n(.*?)^```\n(?:```text\n(.*?)^```)?/gms)].map(([, code, output = ""], i) => {
  return { code, output, name: code.match(/^\/\/ (\w+)\.mts/)?.[1] ?? `example${i}${code.includes('"vitest"') ? ".test" : ""}` };
});
const isContinued = ({ code }) => /^\/\/ \S+, continued/.test(code);
const examples = blocks.filter((block) => !isContinued(block));
for (const { name, code } of blocks.filter(isContinued)) examples.find((example) => example.name === name).code += code;

function install(folder) {
  const modules = join(folder, "node_modules");
  mkdirSync(join(modules, "fastqueue"), { recursive: true });
  const tarball = execFileSync("npm", ["pack", "--ignore-scripts", "--silent", "--pack-destination", folder], {
    cwd: root,
    encoding: "utf8",
  });
  execFileSync("tar", ["-xzf", join(folder, tarball.trim()), "--strip-components=1", "-C", join(modules, "fastqueue")]);
  for (const name of ["superjson", "ws", "zod", "vitest", "@types"]) symlinkSync(join(root, "node_modules", name), join(modules, name));
}

test("the examples have correct types and print what the guide shows", async (t) => {
  t.expect(blocks.length).toBe(guide.split("```ts").length - 1);
  t.expect(new Set(examples.map(({ name }) => name)).size).toBe(examples.length);
  const cwd = newFolder(t);
  install(cwd);
  for (const { name, code } of examples) writeFileSync(join(cwd, `${name}.mts`), code);
  for (const name of ["types.mts", "app-types.mts"]) writeFileSync(join(cwd, name), readFileSync(join(root, "test", name)));
  const compilerOptions = {
    strict: true,
    module: "nodenext",
    lib: ["es2023", "esnext.temporal"],
    types: ["node"],
    skipLibCheck: true,
    noEmit: true,
    allowImportingTsExtensions: true,
  };
  writeFileSync(join(cwd, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  await startProcess(t, [join(root, "node_modules/typescript/bin/tsc")], { cwd }).succeeds();

  const workers = [];
  const run = async ({ name, code, output }) => {
    const file = `${name}.mts`;
    if (name.endsWith(".test")) return startProcess(t, ["node_modules/vitest/vitest.mjs", "run", file], { cwd }).succeeds();
    const program = startProcess(t, [file], { cwd });
    await program.prints(output);
    if (code.includes(".work(")) workers.push(program);
    else await program.succeeds();
    t.expect(program.stdout).toBe(output);
  };
  const stopWorkers = async () => {
    for (const { child } of workers) child.kill("SIGTERM");
    for (const worker of workers.splice(0)) await worker.succeeds();
  };
  const creator = examples.find(({ code }) => code.includes("resize.create(")); // the next example sends to its queue
  await run(creator);
  await Promise.all(examples.filter((example) => example !== creator).map(run));
  await stopWorkers();
  await startProcess(t, ["main.mts", "sync", "--prune"], { cwd }).succeeds();
  const typo = startProcess(t, ["main.mts", "snyc"], { cwd });
  t.expect(await typo.exit).toBe(1);
  t.expect(typo.stderr).toContain("unknown arguments: snyc");
});

test('a CommonJS project with "module": "node16" has the same types as an ES module', async (t) => {
  const cwd = newFolder(t);
  install(cwd);
  const files = {
    "jobs.cts": `import { App } from "fastqueue";
      import { run } from "fastqueue/testing";
      export const app = new App("shop");
      export const double = app.define<number, number>("double").handle((job) => 2 * job.data);
      // @ts-expect-error: the payload is a number
      export const wrong = () => double.send("1");
      run(double, 21).then(({ result }) => console.log(result));`,
    "main.mts": `import type { App } from "fastqueue";
      import { app } from "./jobs.cjs";
      app satisfies App;`,
    "tsconfig.json": JSON.stringify({ compilerOptions: { strict: true, module: "node16", lib: ["es2023"], types: ["node"] } }),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  await startProcess(t, [join(root, "node_modules/typescript/bin/tsc")], { cwd }).succeeds();
  const program = startProcess(t, ["jobs.cjs"], { cwd });
  await program.succeeds();
  t.expect(program.stdout).toBe("42\n");
});
