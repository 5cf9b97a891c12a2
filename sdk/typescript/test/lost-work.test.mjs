// Work that a job would lose or repeat without a notice. These tests change the environment or the console, so they run in turn.

import { afterEach, beforeEach, vi } from "vitest";
import { z } from "zod";
import { run } from "../dist/testing.js";
import { appWith, nothing } from "./app-helpers.mjs";
import { deliver } from "./deliver.mjs";
import { client } from "./helpers.mjs";
import { sequential as test } from "./sequential.mjs";

beforeEach(() => void vi.spyOn(console, "warn").mockImplementation(nothing));
afterEach(() => void vi.unstubAllEnvs().restoreAllMocks());

const circular = {};
circular.self = circular;

test.for([
  ["NaN", [{ rows: NaN }]],
  ["a circle", circular],
  ["a RegExp", /a/],
  ["an object that becomes a string", { toJSON: () => "9.50" }],
  ["a Response", new Response()],
  ["a function", nothing],
])("a step that returns %s is saved, but its value cannot be read", async ([, value], { expect }) => {
  const ignore = async (job) => void (await job.step("a", () => value));
  const { writes, Error: error } = await deliver(ignore);
  expect([error, JSON.parse(writes[0].Step.Value)]).toEqual([undefined, { $unsaved: expect.any(String) }]);

  const Steps = [{ Kind: "step", ...writes[0].Step }];
  for (const use of [(saved) => saved.rows, (saved) => ({ ...saved }), String]) {
    const read = async (job) => use(await job.step("a", () => value));
    for (const ending of [await deliver(read), await deliver(read, { Steps })]) {
      expect(ending).toMatchObject({ Dead: true, Technical: true, Error: expect.stringContaining('step "a" was not saved') });
    }
  }
});

test.for([
  ["a schema", NaN, { result: z.any() }],
  ["too many bytes", "x".repeat(300_000)],
  ["a promise that was not awaited", [Promise.resolve()]],
])("a value with %s still makes the job dead", async ([, value, options], { expect }) => {
  expect(await deliver((job) => job.step("a", () => value, options))).toMatchObject({ Dead: true, writes: [] });
});

test("a value that only resembles the marker is readable", async ({ expect }) => {
  const value = { $unsaved: "draft", id: 1 };
  expect((await run((job) => job.step("a", () => value), 1)).result).toEqual(value);
});

class Observable {
  subscribe() {
    throw new Error("called");
  }
}

class Query {
  parts = [];
  execute() {}
  getQuery() {}
}

test.for([new Observable(), { execute: nothing }, new Query()])("work that nobody has started makes the job dead: %#", async (value, t) => {
  for (const handler of [() => value, async (job) => void (await job.step("a", () => value))]) {
    const dead = { Dead: true, Technical: true, writes: [], Error: t.expect.stringContaining("which FastQueue never calls") };
    t.expect(await deliver(handler)).toMatchObject(dead);
  }
});

test("an entity can have such a method", async ({ expect }) => {
  expect((await deliver(() => Object.assign(new Observable(), { id: 1 }))).Result).toBe('{"id":1}');
});

test("that check runs no code of the value", async ({ expect }) => {
  const get = vi.fn(() => nothing);
  const values = [{ execute: true }, Object.defineProperty({}, "subscribe", { get }), new Proxy({}, { getOwnPropertyDescriptor: get })];
  for (const value of values) expect((await deliver(() => value, { attributes: { KeepSeconds: undefined } })).Error).toBeUndefined();
  expect(get).not.toHaveBeenCalled();
});

test("the notice of onDead gets an integer above 2^53 as a string", async ({ expect }) => {
  const app = appWith({ maxAttempts: 1 });
  const printed = [];
  const alert = app.job("alert", (job) => void printed.push(JSON.stringify(job.data.payload)));
  const order = app.job("order", { onDead: alert }, (job) => job.data.id);
  await app.sync();
  await client.queue(order.name, { text: true }).send('{"id":9007199254740993,"text":"9007199254740993","count":2}');
  await app.drain();
  expect(printed).toEqual(['{"id":"9007199254740993","text":"9007199254740993","count":2}']);
});
