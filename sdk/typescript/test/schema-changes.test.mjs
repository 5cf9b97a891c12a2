import { randomUUID } from "node:crypto";
import { afterAll, beforeAll, test, vi } from "vitest";
import { z } from "zod";
import { App, deadOf } from "../dist/index.js";
import { recording, run } from "../dist/testing.js";
import { newClient } from "./helpers.mjs";

beforeAll(() => void vi.stubEnv("FASTQUEUE_STRICT", "1"));
afterAll(() => void vi.unstubAllEnvs());

async function errorsOf(schema, a, what = "payload") {
  const queue = newClient().queue("q", { [what]: schema });
  try {
    const { error } = await run(() => a, a, { queue });
    return error ? [error.message] : [];
  } catch (error) {
    return [error.message];
  }
}

const cents = z.number().transform((dollars) => 100 * dollars);

test.for([
  ["changes the field a", cents, 12.5],
  ["changes the field a.1", z.array(cents), [0, 1]],
  ["changes the field a", z.number().transform(async (n) => n + 1), 1],
  ["drops the field a.hash", z.object({ id: z.number() }), { id: 1, hash: "secret" }],
  ["drops the field a.passwordHash", z.object({}), { passwordHash: "secret" }],
  ["drops the field a.access_token", z.object({}), { access_token: "secret" }],
  ["fills the field a", z.string().default(randomUUID)],
  ["fills the field a", z.number().default(Date.now)],
  ["fills the field a", z.date().default(() => new Date())],
  ["fills the field a", z.null().transform(async () => ({ id: randomUUID() })), null],
])("a schema that %s gets an error with the sender's line", async ([text, schema, a], { expect }) => {
  const errors = await errorsOf(z.object({ a: schema }), { a });
  expect(errors).toEqual([expect.stringContaining(`${text},`)]);
  expect(errors[0]).toMatch(/\[schema_changes_value at \/.*schema-changes.test.mjs:\d+\]$/);
  expect(errors[0]).not.toContain("secret");
});

test("so does the schema of a result", async ({ expect }) => {
  expect(await errorsOf(cents, 1, "result")).toEqual([expect.stringContaining("result changes the value")]);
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
  expect(await errorsOf(schema, value)).toEqual([]);
});

test("a key must not read a default or a changed field", async ({ expect }) => {
  const payload = z.object({ at: z.coerce.date(), name: z.string().trim(), currency: z.string().default("EUR") });
  const send = (key) =>
    recording(() => new App("a").remote("b", { payload, ifExists: "once", key }).send({ at: "2020-01-01", name: " a" }));
  await send((p) => `${p.at}-${p.currency ?? "EUR"}-${p.name.trim()}`);
  await expect(send((p) => `${p.at}-${p.currency}`)).rejects.toThrow("a.b depends on a default");
  await expect(send((p) => p.name)).rejects.toThrow("a change of its schema");
});
