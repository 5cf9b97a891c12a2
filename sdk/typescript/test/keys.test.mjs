// Keys, ifExists, the search, and the settings of existing queues.

import { randomUUID } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import { test } from "vitest";
import { AuthError, InvalidError, NotFoundError } from "../dist/index.js";
import { nodeWithKeys } from "./app-helpers.mjs";
import { client, failure, newClient, newQueue, request, startWorker, until } from "./helpers.mjs";

test("ifExists decides what happens to a waiting job", async ({ expect }) => {
  const queue = await newQueue();
  const first = await queue.send(1, { key: "k", ifExists: "ignore" });
  expect(await queue.send(2, { key: "k", ifExists: "ignore" })).toMatchObject({ duplicate: true, id: first.id });
  const updated = await queue.send(3, { key: "k", ifExists: "update", delay: 3600 });
  expect((await updated.status()).state).toBe("ready");
  const [replaced] = await queue.sendMany([{ data: 4, key: "k", ifExists: "replace" }], { delay: 3600 });
  expect((await replaced.status()).state).toBe("delayed");
  expect(await first.status()).toMatchObject({ state: "cancelled", replacedBy: updated.id });
  const error = await failure(updated.result());
  expect(error).toMatchObject({ name: "JobFailedError", state: "cancelled", replacedBy: replaced.id });
  expect(error.message).toMatch(`replaced by the newer job ${replaced.id}`);
});

test("a new job waits for the running one", async (t) => {
  const queue = await newQueue();
  const running = await queue.send(1, { key: "k" });
  let newer;
  let mayEnd = false;
  startWorker(t, queue, async (job) => {
    newer ??= await queue.send(2, { key: "k", ifExists: "replace" });
    await until(() => mayEnd);
    return job.data;
  });
  await until(() => newer);
  const seen = [(await newer.status()).waitsFor, (await running.status()).replacedBy];
  mayEnd = true;
  t.expect(seen).toEqual([running.id, newer.id]);
  t.expect([await running.result(), await newer.result()]).toEqual([1, 2]);
});

test("follow-up jobs and schedules have ifExists", async (t) => {
  const [queue, index, key] = [await newQueue(), await newQueue(), randomUUID()];
  startWorker(t, queue, (job) => job.send(index, job.data, { key, ifExists: "replace" }));
  for (const version of [0, 1, 2]) await (await queue.send(version)).result();
  t.expect(await client.find(key)).toMatchObject([{ data: 2, state: "ready" }]);
  await index.schedule(key, "0 2 1 1 *", 1, { key, ifExists: "ignore" });
  t.expect((await request("GET", `/schedules/${key}`)).message.IfExists).toBe("ignore");
});

test("a wrong ifExists stores nothing", async ({ expect }) => {
  const queue = await newQueue();
  for (const [wanted, call] of Object.entries({
    '"ignore", "replace" or "update"': () => queue.send(1, { key: "k", ifExists: "skip" }),
    "needs a key": () => queue.sendMany([{ data: 1, key: "k" }, { data: 2 }], { ifExists: "replace" }),
    IfExists: () => queue.send(1, { ifExists: "ignore" }),
    existOk: () => queue.createSet(queue.name, 1, { ifExists: "ignore" }),
  })) {
    expect(await failure(call())).toMatchObject({ name: "InvalidError", message: expect.stringContaining(wanted) });
  }
  expect((await queue.details()).messageCount).toBe(0);
});

test("a key finds its job after the window and after its end", async ({ expect }) => {
  const queue = await newQueue({ deduplicationWindow: 1 });
  const sent = await queue.send(1, { key: "k" });
  await setTimeout(1200);
  expect(await queue.job({ key: "k" }).cancel()).toBe(true);
  expect(await failure(queue.job({ key: "k" }).status())).toBeInstanceOf(NotFoundError);
  const ended = queue.job({ key: "k", ended: true });
  expect(await ended.status()).toMatchObject({ id: sent.id, state: "cancelled" });
  expect([await ended.cancel(), await ended.cancel()]).toEqual([true, false]);
  expect(await failure(sent.status())).toBeInstanceOf(NotFoundError);
});

test("find takes a key or an ID", async (t) => {
  const [queue, texts, key] = [await newQueue(), await newQueue({}, { text: true }), randomUUID()];
  const done = await queue.send({ n: 1 }, { key, group: "shop" });
  startWorker(t, queue, () => "sent");
  await done.result();
  await texts.send("hello", { key });
  t.expect((await client.find(key)).sort((a, b) => a.state.localeCompare(b.state))).toMatchObject([
    { queue: queue.name, state: "done", key, group: "shop", data: { n: 1 }, result: "sent" },
    { queue: texts.name, state: "ready", data: "hello", result: undefined },
  ]);
  t.expect(await client.find(done.id)).toMatchObject([{ id: done.id }]);
  t.expect(await client.find("a&b=c ü")).toEqual([]);
});

test("create needs any right on an existing queue, and warns of other settings", async (t) => {
  const keyThatCan = await nodeWithKeys(t);
  const [manager, sender] = [await keyThatCan("manage *"), await keyThatCan("send *")];
  const { name } = await newClient(manager)
    .queue("jobs")
    .create({ maxAttempts: 1, keepFinished: 600, tags: { team: "a", tier: "1" } });
  for (const options of [manager, sender]) {
    const lines = [];
    const same = newClient({ ...options, logger: { warn: (line) => lines.push(line) } }).queue(name);
    await same.create();
    await same.create({ maxAttempts: 1, tags: { team: "a" } });
    await same.create({ maxAttempts: 7, keepFinished: 600 });
    t.expect(lines).toEqual([t.expect.stringMatching(/other settings.*: max_attempts: 1 -> 7\.$/)]);
  }
  t.expect(await failure(newClient(sender).queue("missing").create())).toBeInstanceOf(AuthError);
});

test("a dead-letter queue can be a queue object, and a missing one gets a warning", async ({ expect }) => {
  const [dead, lines] = [await newQueue(), []];
  const queue = newClient({ logger: { warn: (line) => lines.push(line) } }).queue(`${dead.name}-own`);
  await queue.create({ deadLetterQueue: "refnds" });
  await queue.create({ deadLetterQueue: "refnds" });
  await queue.update({ deadLetterQueue: "refnds" });
  expect(lines.splice(0)).toEqual(Array(3).fill(expect.stringMatching(/there is no queue refnds yet/i)));
  await queue.update({ deadLetterQueue: dead });
  await queue.create({ deadLetterQueue: dead });
  expect([(await queue.details()).deadLetterQueue, lines]).toEqual([dead.name, []]);
});

test("update changes only the given settings", async ({ expect }) => {
  const first = { maxAttempts: 3, maxPerPeriod: 100, ratePeriod: 3600 };
  const later = { maxPerPeriodPerGroup: 10, freshAttempts: true };
  const queue = await (await newQueue(first)).update(later);
  for (const wrong of [{ ratePeriod: 0 }, { maxAtempts: 1 }, { fifo: true }]) {
    expect(await failure(queue.update({ maxAttempts: 9, ...wrong }))).toBeInstanceOf(InvalidError);
  }
  expect(await queue.details()).toMatchObject({ ...first, ...later });
  expect(await failure(client.queue("missing").update({ paused: true }))).toBeInstanceOf(NotFoundError);
});

test("the newest of overlapping replacements wins", async ({ expect }) => {
  const queue = await newQueue();
  const ran = [];
  for (const ifExists of ["replace", "update"]) {
    const versions = ["x".repeat(200_000), ...Array(10).keys()]; // a large request is overtaken
    await Promise.all(versions.map((version) => queue.send(version, { key: ifExists, ifExists })));
  }
  await queue.work((job) => void ran.push(Number(job.data)), { untilEmpty: true });
  expect(ran).toEqual([9, 9]);
});
