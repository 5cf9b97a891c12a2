// Values keep their types, and other readers get plain JSON.

import { test, vi } from "vitest";
import { z } from "zod";
import { App, GiveUp } from "../dist/index.js";
import { hashOf } from "../dist/steps/call-items.js";
import { run } from "../dist/testing.js";
import { appWith, fail, nothing } from "./app-helpers.mjs";
import { deliver } from "./deliver.mjs";
import { client, newQueue, request } from "./helpers.mjs";

const at = new Date(7);
const typed = { at, id: 2n ** 70n, tags: new Set([at]), sums: new Map([[1, 2n]]), bytes: Uint8Array.of(1, 2), list: [undefined] };
const iso = at.toISOString();
const plain = { at: iso, id: `${2n ** 70n}`, tags: [iso], sums: [[1, "2"]], bytes: "AQI=", list: [null] };
const send = (data, options) => run((job) => job.send("q", data, options), 1);

test("a payload keeps its types through a restart, a step, a call and onDead", async ({ expect }) => {
  const app = appWith({ maxAttempts: 1 });
  const seen = [];
  const alert = app.job("alert", (job) => void seen.push(job.data.payload));
  const child = app.job("child", { onDead: alert }, fail(new Error("no")));
  const parent = app.job("parent", async (job) => {
    if (job.data instanceof Date) return job.restart(typed);
    const value = await job.step("s", () => job.data);
    await job.callMany("c", child, [{ data: value }], { returnErrors: true });
    seen.push(value);
    return job.attributes;
  });
  const sent = await parent.send(at, { attributes: { a: "b" } });
  await vi.waitUntil(() => app.drain().then(() => seen.length === 2), 60_000);
  expect([await sent.result(), ...seen]).toEqual([{ a: "b" }, typed, typed]);
});

test("other readers see plain JSON", async ({ expect }) => {
  const queue = await newQueue();
  const { id } = await queue.send(typed);
  const { Messages } = await request("POST", `/queue/${queue.name}`, { Action: "PeekMessage", MessageId: id });
  expect(JSON.parse(Messages[0].Body)).toEqual(plain);
  expect(JSON.parse((await deliver((job) => job.step("s", () => typed))).writes[0].Step.Value)).toEqual(plain);
});

test.for([
  Temporal.Duration.from("PT36H"),
  Temporal.Instant.from("2030-03-30T12:00:00.000000001Z"),
  Temporal.PlainDate.from("2030-03-30"),
  Temporal.PlainDateTime.from("2030-03-30T12:00"),
  Temporal.PlainMonthDay.from("02-29"),
  Temporal.PlainTime.from("09:00"),
  Temporal.PlainYearMonth.from("2030-03"),
  Temporal.ZonedDateTime.from("2030-03-30T12:00[Europe/Berlin]"),
])("a value of Temporal keeps its type in a step and a payload: %#", async (value, { expect }) => {
  const step = await run(async (job) => {
    const saved = await job.step("s", () => value);
    await job.wait("replay", 1);
    return [saved instanceof value.constructor, saved];
  }, 1);
  expect(step.result).toEqual([true, value.toJSON()]);
  const [read] = await edited([value], (body) => body);
  expect([read.constructor, read.toJSON()]).toEqual([value.constructor, value.toJSON()]);
  expect(await edited([value], () => '["soon"]')).toEqual(["soon"]);
});

test("a value without types that fit is read as JSON", async ({ expect }) => {
  const read = vi.fn();
  for (const Meta of [undefined, '{"python":1}', "superjson:["]) {
    await deliver(async (job) => read(await job.step("s", nothing)), { Steps: [{ Kind: "step", Name: "s", Value: `"${iso}"`, Meta }] });
    expect(read).toHaveBeenLastCalledWith(iso);
  }
  const { MessageAttributes: Attributes } = (await deliver((job) => job.send("q", { at }))).Send[0];
  await deliver((job) => read(job.data), { Body: '{"at":null}', Attributes });
  expect(read).toHaveBeenLastCalledWith({ at: null });
  await deliver((job) => read(job.data), { Body: `{ "at": "${iso}", "note": "a b" }`, Attributes });
  expect(read).toHaveBeenLastCalledWith({ at, note: "a b" });
});

/** Returns what a handler gets after an operator has edited the JSON of a payload. */
async function edited(data, edit) {
  const { MessageBody, MessageAttributes: Attributes } = (await deliver((job) => job.send("q", data))).Send[0];
  const read = vi.fn();
  await deliver((job) => void read(job.data), { Body: edit(MessageBody), Attributes });
  return read.mock.lastCall[0];
}

test.for([
  { at: null },
  { at: "tomorrow" },
  { at: "2027-02-30T00:00:00.000Z" },
  { id: 5 },
  { id: "none" },
  { tags: "ab" },
  { tags: null },
  { sums: {} },
  { bytes: "?" },
  { list: [3] },
  { list: [] },
  { note: "Müller", price: 1.5 },
])("an edit arrives as typed, and the other fields keep their types: %j", async (changes, { expect }) => {
  const data = { ...typed, "a.b\\": { "": at }, url: new URL("file:///a") };
  const edit = (body) => JSON.stringify({ ...JSON.parse(body), ...changes }, null, 2).replace("ü", "\\u00fc");
  expect(await edited(data, edit)).toStrictEqual({ ...data, ...changes });
});

test("an edit can remove a typed field, or change a part of a Map", async ({ expect }) => {
  const days = new Map(Object.entries({ a: at, b: at }));
  const body = JSON.stringify({ days: Object.entries({ a: "never", b: iso }), at: new Date(9) });
  const expected = { days: new Map(Object.entries({ a: "never", b: at })), at: new Date(9) };
  expect(await edited({ gone: { at }, days, at }, () => body)).toStrictEqual(expected);
});

test("an edit with a number that JavaScript would change fails only the read of that number", async ({ expect }) => {
  const data = await edited({ at, n: 1 }, (body) => body.replace('"n":1', '"n":9007199254740993'));
  expect(data.at).toEqual(at);
  expect(() => data.n).toThrow("9007199254740993");
});

test("the items of a call have the hashes of JSON.stringify", async ({ expect }) => {
  const items = [{ at, gone: undefined, list: [undefined, -0], constructor: "a" }, Buffer.of(1), new URL("file:///a")];
  const call = { Kind: "call", Name: "c", Children: ["a", "b", "c"], Hashes: items.map((item) => hashOf(JSON.stringify(item))) };
  const ends = items.map((_, Index) => ({ Kind: "child", Name: "c", Index, Value: `${Index}` }));
  const children = items.toReversed().map((data) => ({ data }));
  expect((await deliver((job) => job.callMany("c", "q", children), { Steps: [call, ...ends] })).Result).toBe("[2,1,0]");
});

test("items in another order get their own results, although their schema has changed them", async ({ expect }) => {
  const child = new App("a").define("b", { payload: z.object({ n: z.number(), id: z.number().default(Math.random) }) });
  const items = (job) => (job.has("c") ? [2, 1] : [1, 2]).map((n) => ({ data: { n, secret: "s" } }));
  expect((await run((job) => job.callMany("c", child, items(job)), 1, { children: { c: [1, 2] } })).result).toEqual([2, 1]);
});

test("the types of many rows fit beside them, also in an instance of a class", async ({ expect }) => {
  class Row {
    at = at;
  }
  const rows = Array.from({ length: 7000 }, () => new Row());
  const { writes, Result } = await deliver(async (job) => (await job.step("s", () => rows)).every((row) => row.at.getTime() === 7));
  expect(Result).toBe("true");
  expect(writes[0].Step.Meta.length).toBeLessThan(writes[0].Step.Value.length / 5);
});

test.for([
  ["NaN", { a: NaN }],
  ["Infinity", { toJSON: () => [Infinity] }],
  ["an invalid Date", new Date("x")],
  ["an instance of RegExp", [/a/]],
  ["a Promise", [Promise.resolve()]],
  ["Rename that field", { constructor: at }],
  ["one of the 10 attributes", at, { attributes: Object.fromEntries([..."abcdefghij"].map((name) => [name, name])) }],
  ["lose as a signal", 1n, { key: "k", ifExists: "signal" }],
])("a send refuses what no reader would get back: %s", async ([text, data, options], { expect }) => {
  await expect(client.queue("q").send(data, options)).rejects.toThrow(text);
});

test("a send calls toJSON, getters and proxies once, and finds the types behind them", async ({ expect }) => {
  const [toJSON, get, trap] = [vi.fn(() => ({ at })), vi.fn(() => 1n), vi.fn((fields, name) => fields[name.toLowerCase()])];
  const data = Object.defineProperty({}, "a", { get, enumerable: true });
  const { followUps } = await send([data, { toJSON }, new Proxy({ tags: new Set([1]) }, { get: trap })]);
  expect(followUps[0].data).toEqual([{ a: 1n }, { at }, { tags: new Set([1]) }]);
  for (const one of [toJSON, get]) expect(one).toHaveBeenCalledOnce();
  expect(trap.mock.calls.map(([, name]) => name)).toEqual(["toJSON", "tags"]);
});

test.for([
  ["x".repeat(300_000), "result too large"],
  [{ rows: 1n }, "contains a BigInt"],
  [NaN, "contains NaN"],
])("a job with a result that cannot be stored is done, and only reading fails: %#", async ([value, reason], { expect }) => {
  const app = appWith();
  const child = app.job("child", () => value);
  const ignores = app.job("ignores", async (job) => void (await job.call("c", child)));
  const reads = app.job("reads", async (job) => (await job.call("c", child)).rows);
  const jobs = [await child.send(), await ignores.send(), await reads.send()];
  const states = async () => (await Promise.all(jobs.map((job) => job.status()))).map(({ state }) => state);
  await vi.waitUntil(async () => !(await app.drain().then(states)).some((state) => state === "delayed" || state === "ready"), 60_000);
  expect(await states()).toEqual(["done", "done", "dead"]);
  for (const job of [jobs[0], jobs[2]]) await expect(job.result()).rejects.toThrow(reason);
});

test("a compensation gets the value of its step with its types, with a node and without", async ({ expect }) => {
  const app = appWith();
  const seen = [];
  const refund = app.job("refund", (job) => void seen.push(job.compensates.value));
  const order = app.job("order", async (job) => {
    await job.step("charge", () => typed, { onRollback: [refund, 1] });
    throw new GiveUp("no stock");
  });
  await order.send(1);
  await vi.waitUntil(() => app.drain().then(() => seen.length === 1), 60_000);
  await run(refund, 1, { compensates: (await run(order, 1)).compensations[0].compensates });
  expect(seen).toEqual([typed, typed]);
});
