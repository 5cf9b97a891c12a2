// A check for a mistake must neither change a correct program nor warn about it.

import { afterEach, test as concurrent, vi } from "vitest";
import { z } from "zod";
import { App } from "../dist/index.js";
import { recording, run } from "../dist/testing.js";
import { newClient, newQueue } from "./helpers.mjs";

const test = concurrent.sequential;
afterEach(() => void vi.unstubAllEnvs().restoreAllMocks());

const send = (options, data) => recording(() => new App("a").remote("b", options).send(data));

test("a send calls key, group and the schema once", async ({ expect }) => {
  const [key, group, check] = [vi.fn(() => "k"), vi.fn(() => "g"), vi.fn(() => true)];
  const payload = z.object({ language: z.string().default("en") }).refine(check);
  const mail = new App("a").remote("mail", { payload, key, group, ifExists: "once" });
  await mail.sendToOutbox({ query() {} }, {});
  for (const one of [key, group, check]) expect(one).toHaveBeenCalledOnce();
});

test("a send calls toJSON and getters once, and still rejects what they lose", async ({ expect }) => {
  const [toJSON, get] = [vi.fn(() => 1), vi.fn(() => null)];
  await send({}, Object.defineProperty({ a: { toJSON } }, "b", { get, enumerable: true }));
  for (const one of [toJSON, get]) expect(one).toHaveBeenCalledOnce();
  await expect(send({}, { toJSON: () => new Set([1]) })).rejects.toThrow("a Map or Set");
});

test.for([1, null, "annulled", {}])("a proxy may take only string names: %#", async (id, { expect }) => {
  const row = new Proxy({ id }, { get: (fields, name) => fields[name.toLowerCase()] });
  await expect(send({}, { row })).resolves.toBeDefined();
});

test("a send reads a proxy once, beside an empty object", async ({ expect }) => {
  const get = vi.fn(Reflect.get);
  await send({}, { row: new Proxy({ id: null }, { get }), tags: {} });
  expect(get.mock.calls.map(([, name]) => name)).toEqual(["toJSON", "id"]);
});

test("a send rejects a Set behind a proxy or getter", async ({ expect }) => {
  const get = () => [new Set([1])];
  const withGetter = Object.defineProperty({}, "tags", { get, enumerable: true });
  const rows = [new Proxy({ tags: get() }, {}), withGetter];
  for (const row of rows) await expect(send({}, [1, { row }])).rejects.toThrow("a Map or Set");
});

const noSecrets = { max_tokens: 1, hashtags: [], commitHash: "a", secretary: "b" };

test.for([
  ["trims", { payload: z.string().trim() }, " a"],
  ["picks fields", { payload: z.object({ id: z.number() }) }, { id: 1, title: "secret" }],
  ["drops fields that only resemble secrets", { payload: z.object({}) }, noSecrets],
  ["has a default, beside a random group", { payload: z.object({ a: z.number().default(1) }), group: () => `${Math.random()}` }, {}],
])("strict mode accepts a schema that %s", async ([, options, data], { expect }) => {
  vi.stubEnv("FASTQUEUE_STRICT", "1");
  await expect(send(options, data)).resolves.toBeDefined();
});

test("strict mode accepts a Date from a step", async ({ expect }) => {
  vi.stubEnv("FASTQUEUE_STRICT", "1");
  const { result } = await run(async (job) => new Date(await job.step("s", () => new Date(7))).getTime(), 1);
  expect(result).toBe(7);
});

test("warnings about steps, signals and the values of an App go to the given logger", async ({ expect }) => {
  const [logs, toConsole] = [[], vi.spyOn(console, "warn")];
  const client = newClient({ logger: { warn: (text) => logs.push(text) } });
  const queue = client.queue((await newQueue()).name);
  await run((job) => job.step("s", () => /a/), 1, { queue });
  await (await queue.send(1)).signal("s", new Error());
  const mail = new App("a", { client }).remote("mail");
  await recording(() => mail.send(NaN, { key: "k", ifExists: "signal", delay: 1 }));
  expect(logs).toEqual(["RegExp", "Error", "NaN", "signal_ignores_delay"].map((text) => expect.stringContaining(text)));
  expect(toConsole).not.toHaveBeenCalled();
});
