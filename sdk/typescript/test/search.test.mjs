import { randomUUID } from "node:crypto";
import { test } from "vitest";
import { ErasureIncompleteError } from "../dist/index.js";
import { appWith, cron, nodeWithKeys, nothing } from "./app-helpers.mjs";
import { client, failure, newClient, newQueue } from "./helpers.mjs";

const dataOf = async (jobs) => (await Array.fromAsync(jobs)).map((job) => job.data);

test("a label finds the whole story of an order, in its order", async ({ expect }) => {
  const app = appWith({ labels: ["order"] });
  const mail = app.job("mail", nothing);
  const pay = app.job("pay", (job) => job.send(mail, `mail for ${job.data}`));
  const [order, prefix] = ["a&b =+%ü", `${app.name}.`];
  const sent = await pay.send("first", { attributes: { order }, group: "c17" });
  await pay.send("other", { attributes: { order: "2" } });
  await app.drain([pay]);
  expect((await mail.queue.details()).labels).toEqual(["order"]);
  expect(await Array.fromAsync(client.jobs({ attributes: { order }, prefix }))).toMatchObject([
    { id: sent.id, queue: pay.name, state: "done", group: "c17", data: "first" },
    { queue: mail.name, state: "ready", data: "mail for first" },
  ]);
  expect(await dataOf(client.jobs({ group: "c17", state: "open", prefix }))).toEqual(["mail for first"]);
  expect(await dataOf(client.jobs({ text: "other", state: "finished", prefix }))).toEqual(["other"]);
  const queues = { [pay.name]: { done: 2 }, [mail.name]: { ready: 2 } };
  expect(await client.count({ prefix })).toEqual({ total: 4, more: false, queues });
  const future = new Date(Date.now() + 3_600_000);
  expect((await client.count({ prefix, sentBefore: future })).total).toBe(4);
  expect((await client.count({ prefix, sentAfter: future })).total).toBe(0);
  expect((await client.count({ prefix, error: "none" })).total).toBe(0);
});

test("a search, a count and an erasure go through all pages", async ({ expect }) => {
  const queue = await newQueue();
  const prefix = queue.name;
  const many = Array.from({ length: 10_050 }, (_, data) => ({ data, group: "many" }));
  await queue.sendMany([...many, { data: "last", group: "one" }]);
  expect(await dataOf(client.jobs({ group: "one", prefix }))).toEqual(["last"]);
  expect(new Set(await dataOf(client.jobs({ group: "many", prefix }))).size).toBe(many.length);
  expect(await client.count({ prefix })).toEqual({ total: 10_000, more: true, queues: { [prefix]: { ready: 10_000 } } });
  expect(await client.erase({ group: "many", prefix })).toEqual({ jobs: many.length, schedules: 0 });
  expect(await dataOf(client.jobs({ prefix }))).toEqual(["last"]);
});

test.for([
  { group: "" },
  { group: undefined },
  { group: null },
  { group: ["a"] },
  { prefix: "" },
  { prefix: undefined },
  { state: "running" },
  { attributes: {} },
  { attributes: undefined },
  { attributes: { order: undefined } },
  { attributes: { order: 4711 } },
  { attributes: new Map([["order", "1"]]) },
  { sentAfter: new Date(Number.NaN) },
  { sentBefore: "yesterday" },
  { customer: "c17" },
  new Map([["group", "c17"]]),
  Promise.resolve({ group: "c17" }),
  "c17",
  null,
])("the filter %o is refused", async (filter, { expect }) => {
  for (const call of [client.jobs(filter).next(), client.count(filter), client.erase(filter)].map(failure)) {
    expect((await call).name).toBe("InvalidError");
  }
});

test("an erasure needs a group, and takes no condition that it would ignore", async ({ expect }) => {
  const group = randomUUID();
  for (const selection of [undefined, {}, { group, prefix: "" }, { group, prefix: undefined }, { group, state: "done" }]) {
    expect((await failure(client.erase(selection))).name).toBe("InvalidError");
  }
});

test("an erasure deletes schedules, open and finished jobs, and reports what it keeps", async ({ expect }) => {
  const queue = await newQueue({ maxSchedules: 2 });
  const group = randomUUID();
  await (await queue.send("finished", { group })).cancel();
  await queue.send("open", { group });
  await queue.send("other", { group: "other" });
  await queue.scheduleFor("ada", cron, 1, { group });
  await queue.schedule(queue.name, cron, 1, { group });
  const error = await failure(client.erase({ group }));
  expect(error).toBeInstanceOf(ErasureIncompleteError);
  expect(error).toMatchObject({ code: "erasure_incomplete", erased: { jobs: 2, schedules: 1 }, kept: [{ queue: queue.name }] });
  expect(error.message).toContain(error.kept[0].reason);
  expect(await dataOf(client.jobs({ prefix: queue.name }))).toEqual(["other"]);
  await queue.unschedule(queue.name);
  expect(await client.erase({ group })).toEqual({ jobs: 0, schedules: 0 });
});

test("a search shows only what its caller may read, whatever the names of the queues", async (t) => {
  const keyFor = await nodeWithKeys(t);
  const admin = newClient(await keyFor("manage *"));
  for (const name of ["__proto__", "constructor", "secret"]) await (await admin.queue(name).create()).send(name);
  const reader = newClient(await keyFor("receive __proto__", "receive constructor"));
  t.expect(await dataOf(reader.jobs())).toEqual(["__proto__", "constructor"]);
  t.expect(Object.entries((await reader.count()).queues).sort()).toEqual([
    ["__proto__", { ready: 1 }],
    ["constructor", { ready: 1 }],
  ]);
  const sender = newClient(await keyFor("send *"));
  t.expect((await failure(sender.jobs().next())).code).toBe("forbidden");
});

test("a topic has the labels of its App, unless it names its own", async ({ expect }) => {
  const app = appWith({ labels: ["order"] });
  const topics = [app.topic("paid"), app.topic("private", { labels: [] })];
  await app.sync();
  expect(await Promise.all(topics.map(async ({ queue }) => (await queue.details()).labels))).toEqual([["order"], []]);
});

test("labels must be a list of names", ({ expect }) => {
  for (const labels of ["order", [1], [""]]) expect(() => appWith({ labels })).toThrow("labels must be an array");
});
