import { randomUUID } from "node:crypto";
import { test } from "vitest";
import { z } from "zod";
import { deadOf } from "../dist/index.js";
import { run } from "../dist/testing.js";
import { newClient } from "./helpers.mjs";

async function logsOf(schema, a, what = "payload") {
  const logs = [];
  const queue = newClient({ logger: { warn: (text) => logs.push(text) } }).queue("q", { [what]: schema });
  for (let i = 0; i < 2; i++) await run(() => a, a, { queue });
  return logs;
}

const cents = z.number().transform((dollars) => 100 * dollars);

test.for([
  ["changes the field a", cents, 12.5],
  ["changes the field a.1", z.array(z.string().toLowerCase()), ["a", "B"]],
  ["changes the field a", z.number().transform(async (n) => n + 1), 1],
  ["drops the field a.hash", z.object({ id: z.number() }), { id: 1, hash: "secret" }],
  ["fills the field a", z.string().default(randomUUID)],
  ["fills the field a", z.number().default(Date.now)],
  ["fills the field a", z.date().default(() => new Date())],
  ["fills the field a", z.null().transform(async () => ({ id: randomUUID() })), null],
])("a schema that %s gets one warning with the sender's line", async ([text, schema, a], { expect }) => {
  const logs = await logsOf(z.object({ a: schema }), { a });
  expect(logs).toEqual([expect.stringContaining(`${text},`)]);
  expect(logs[0]).toMatch(/\[schema_changes_value at \/.*schema-changes.test.mjs:\d+\]$/);
  expect(logs[0]).not.toContain("secret");
});

test("so does the schema of a result", async ({ expect }) => {
  expect(await logsOf(cents, 1, "result")).toEqual([expect.stringContaining("result changes the value")]);
});

test.for([
  [z.object({ a: z.number().default(3), b: z.array(z.string()).default(() => []) }), {}],
  [z.object({ a: z.number(), b: z.number().optional(), c: z.null() }), { c: null, b: undefined, a: 1 }],
  [z.coerce.date(), new Date()],
  [z.coerce.date(), "2020-01-01"],
  [z.coerce.number(), "9.50"],
  [z.coerce.bigint(), "17"],
  [z.array(z.number()).transform((all) => new Set(all)), [1]],
  [z.any().transform((all) => new Map(Object.entries(all))), { a: 1 }],
  [z.string().toLowerCase(), "ada"],
  [deadOf(z.number()), { payload: 1, id: "i", queue: "q", error: "" }],
])("constant defaults and conversions get none: %#", async ([schema, value], { expect }) => {
  expect(await logsOf(schema, value)).toEqual([]);
});
