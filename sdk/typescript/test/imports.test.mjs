import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "vitest";
import { root } from "./helpers.mjs";

test("the code for steps does not import the worker, even through other modules", ({ expect }) => {
  const reached = new Set(readdirSync(join(root, "src/steps")).map((name) => `steps/${name}`));
  for (const file of reached) {
    const source = readFileSync(join(root, "src", file), "utf8");
    for (const [, isType, path] of source.matchAll(/^(?:import|export)( type)? [^;"]*"(\.[^"]+)\.js";/gm)) {
      // The public types outside the folder refer to each other, and load nothing.
      if (!isType || file.startsWith("steps/")) reached.add(join(dirname(file), `${path}.ts`));
    }
  }
  expect(reached).toContain("values/json.ts");
  expect([...reached].filter((file) => /^(engine\/|children\/|app\/|net\/|work)/.test(file))).toEqual([]);
});
