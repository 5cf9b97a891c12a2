// Keeps the modules in layers. Imports of types count, too.

import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { test } from "vitest";

const largestCircle = 4;
const root = fileURLToPath(new URL("../src", import.meta.url));

function importsOf(file) {
  const found = readFileSync(join(root, file), "utf8").matchAll(/(?:from|import)[ (]"(\.[^"]*)\.js"/g);
  return Array.from(found, ([, path]) => join(dirname(file), `${path}.ts`));
}

test("import circles stay small", ({ expect }) => {
  const files = readdirSync(root, { recursive: true }).filter((file) => file.endsWith(".ts"));
  const reached = new Map(files.map((file) => [file, new Set(importsOf(file))]));
  for (const targets of reached.values()) {
    for (const target of targets) for (const next of reached.get(target)) targets.add(next);
  }
  expect(reached.get("index.ts")).toContain("warnings.ts");
  const circles = files.map((file) => [...reached.get(file)].filter((other) => reached.get(other).has(file)));
  const [largest] = circles.sort((a, b) => b.length - a.length);
  expect(largest.length, `These files import each other: ${largest.join(", ")}`).toBeLessThanOrEqual(largestCircle);
});
