import { randomUUID } from "node:crypto";
import { test } from "vitest";
import { ConflictError, InvalidError, NotFoundError, QueueFullError } from "../dist/index.js";
import { run } from "../dist/testing.js";
import { client, failure, newClient, newQueue } from "./helpers.mjs";

const newTopic = () => client.queue(randomUUID()).create({ topic: true });

test("each subscriber gets a copy with its topic", async ({ expect }) => {
  const paid = await newTopic();
  await paid.send("unheard");
  expect((await paid.details()).subscribers).toEqual([]);
  const invoices = await newQueue({ topics: [paid] });
  const cache = await newQueue({ topics: [paid.name], deleteWhenIdle: 600 });
  await paid.send(17);
  await invoices.send(18);
  const seen = [];
  for (const queue of [invoices, cache]) await queue.work((job) => void seen.push(job), { untilEmpty: true });
  expect(seen.map((job) => `${job.data} ${job.topic}`)).toEqual([`17 ${paid.name}`, "18 undefined", `17 ${paid.name}`]);
  expect((await invoices.job(seen[0].id).status()).topic).toBe(paid.name);
  const { published, unheard, subscribers } = await paid.details();
  expect([published, unheard, subscribers.length]).toEqual([2, 1, 2]);
  expect(subscribers).toContainEqual({ queue: invoices.name, blocking: true, temporary: false });
  expect(subscribers).toContainEqual({ queue: cache.name, blocking: false, temporary: true });
});

test("a full subscriber blocks the topic or misses the job", async ({ expect }) => {
  const paid = await newTopic();
  const blocking = await newQueue({ topics: [paid], maxLength: 2 });
  const temporary = await newQueue({ topics: [paid], maxLength: 1, deleteWhenIdle: 600 });
  await paid.sendMany([{ data: 1 }, { data: 2 }]);
  const full = await failure(paid.send(3));
  expect(full).toBeInstanceOf(QueueFullError);
  expect(full.message).toMatch(blocking.name);
  expect(full.message).not.toMatch("max_length of the queue");
  expect(await temporary.details()).toMatchObject({ topics: [paid.name], blocksTopics: [], missed: 1, deleteWhenIdle: 600 });
  expect(await failure(paid.delete())).toBeInstanceOf(ConflictError);
  await blocking.update({ topics: [paid], nonblockingTopics: [paid] });
  expect((await blocking.details()).blocksTopics).toEqual([]);
  await paid.update({ removeSubscribers: [blocking] });
  await temporary.update({ topics: [] });
  expect((await paid.details()).subscribers).toEqual([]);
});

test("create fails if jobs would be lost", async ({ expect }) => {
  const [a, b, c] = (await Promise.all([newTopic(), newTopic(), newTopic()])).map((topic) => topic.name).sort();
  const logs = [];
  const queue = newClient({ logger: { warn: (text) => logs.push(text) } }).queue(randomUUID());
  for (let i = 0; i < 2; i++) await queue.create({ topics: [b, a, b] });
  expect(logs).toEqual([]);
  for (const [settings, text] of [
    [{ topics: [a, c] }, `subscribe to ${c}: update its topics to ["${a}", "${b}", "${c}"]`],
    [{ topic: true }, "topic: false, which cannot change"],
  ]) {
    const error = await failure(queue.create(settings));
    expect(error).toBeInstanceOf(ConflictError);
    expect(error.message).toMatch(text);
  }
  await queue.create({ topics: [a], maxAttempts: 3 });
  expect(logs).toEqual([expect.stringMatching(/exists with other settings.*max_attempts: 20 -> 3/)]);
});

test("mistakes with topics are explained", async ({ expect }) => {
  const [paid, queue] = [await newTopic(), client.queue(randomUUID())];
  for (const [call, kind, text] of [
    ...[paid.name, paid, [1], [null]].map((topics) => [() => queue.create({ topics }), InvalidError, "topics must be an array"]),
    [() => queue.create({ removeSubscribers: ["a"] }), InvalidError, "removeSubscribers"],
    [() => queue.create({ topics: ["payd"] }), NotFoundError, /topic payd does not exist\. [^.]*\.$/],
    [() => paid.work(() => {}), InvalidError, "is a topic"],
  ]) {
    const error = await failure(call());
    expect(error).toBeInstanceOf(kind);
    expect(error.message).toMatch(text);
  }
});

test("a test gives the topic", async ({ expect }) => {
  expect((await run((job) => job.topic, 1, { topic: "paid" })).result).toBe("paid");
});
