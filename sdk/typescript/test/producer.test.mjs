import http from "node:http";
import { createServer } from "node:net";
import { json } from "node:stream/consumers";
import { test } from "vitest";
import { BatchError, ConflictError, InvalidError, JobHandle, NotFoundError, QueueFullError, WaitTimeoutError } from "../dist/index.js";
import { settingNames } from "../dist/queue-settings.js";
import { client, failure, forward, listen, newClient, newQueue, node, request, startWorker } from "./helpers.mjs";

const peek = async (queue, job) =>
  (await request("POST", `/queue/${queue.name}`, { Action: "PeekMessage", MessageId: job.id })).Messages[0];

test("a send stores its options", async ({ expect }) => {
  const queue = await newQueue();
  const options = { delay: 599.5, priority: -3, group: "müller", key: "k", attributes: { kind: "a" }, keep: 77 };
  const job = await queue.send({ text: "größe" }, options);
  expect(await peek(queue, job)).toMatchObject({
    Body: '{"text":"größe"}',
    State: "delayed",
    Priority: -3,
    MessageGroupId: "müller",
    MessageDeduplicationId: "k",
    Attributes: { kind: "a" },
    KeepSeconds: 77,
  });
  expect(await queue.send(1, { key: "k" })).toMatchObject({ id: job.id, duplicate: true });

  const at = new Date(Date.now() + 3_600_000);
  const { Until } = await peek(queue, await queue.send(1, { at }));
  expect(Math.abs(new Date(Until) - at)).toBeLessThan(60_000);
});

test("a queue is created once, and deleted", async ({ expect }) => {
  const queue = await newQueue({ maxAttempts: 4, tags: { team_name: "a" } });
  await queue.create({ maxAttempts: 9 });
  expect(await queue.details()).toMatchObject({ name: queue.name, maxAttempts: 4, messageCount: 0, tags: { team_name: "a" } });
  expect([await queue.delete(), await queue.delete()]).toEqual([true, false]);
  expect(await failure(queue.details())).toBeInstanceOf(NotFoundError);
});

test("contradicting settings are logged", async ({ expect }) => {
  const lines = [];
  const logging = newClient({ logger: { warn: (line) => lines.push(line) } });
  await logging.queue("slow-retries").create({ retryDelay: 3600 });
  await logging.queue("cut-retries").create({ retryDelay: 3600, maxRetryDelay: 60 });
  expect(lines).toEqual([expect.stringContaining("queue cut-retries: max_retry_delay (60 s) cuts")]);
});

test("sendMany splits by number and by size", async ({ expect }) => {
  const queue = await newQueue({}, { text: true });
  const large = Array.from({ length: 3 }, () => ({ data: "ü".repeat(250_000) }));
  const small = Array.from({ length: 1200 }, (_, i) => ({ data: String(i) }));
  const jobs = await queue.sendMany([...large, ...small, { data: "last", priority: 2 }], { priority: 1 });
  expect(new Set(jobs.map((job) => job.id)).size).toBe(1204);
  expect(await peek(queue, jobs[1103])).toMatchObject({ Body: "1100", Priority: 1 });
  expect(await peek(queue, jobs[1203])).toMatchObject({ Body: "last", Priority: 2 });
  expect(await queue.sendMany([])).toEqual([]);
});

test("a full queue fails only the messages that do not fit", async ({ expect }) => {
  const queue = await newQueue({ maxLength: 2 });
  const error = await failure(queue.sendMany([{ data: 1 }, { data: 2 }, { data: 3 }]));
  expect(error).toBeInstanceOf(BatchError);
  expect(error.jobs.map((job) => job.constructor)).toEqual([JobHandle, JobHandle, QueueFullError]);
  expect([error.outcome, error.jobs[2].outcome]).toEqual(["unknown", "not_applied"]);
  expect((await failure(queue.sendMany([{ data: 4 }, { data: 5 }]))).outcome).toBe("not_applied");
  expect(await failure(queue.send(4))).toBeInstanceOf(QueueFullError);
});

test("no message overtakes those that an earlier request has failed to store", async ({ expect }) => {
  const queue = await newQueue({ maxLength: 999 });
  const error = await failure(queue.sendMany(Array.from({ length: 1001 }, (_, data) => ({ data }))));
  expect(error.jobs.slice(998).map((job) => job.code)).toEqual([undefined, "queue_full", "not_sent"]);
});

test("a later request that fails keeps the handles of the earlier ones", async ({ expect }) => {
  const queue = await newQueue();
  const error = await failure(queue.sendMany(Array.from({ length: 2001 }, (_, i) => ({ data: i, priority: i === 1500 ? 0.5 : 0 }))));
  expect([999, 1000, 1999, 2000].map((i) => error.jobs[i].code)).toEqual([undefined, "invalid", "invalid", "not_sent"]);
  expect((await queue.details()).ready).toBe(1000);
});

test("a send whose response is lost is stored once", async (t) => {
  const queue = await newQueue();
  let responses = 0;
  const lossy = await listen(t, createServer(forward(() => ++responses <= 2)));
  const job = await newClient({ url: lossy }).queue(queue.name).send("once");
  t.expect(responses).toBeGreaterThan(2);
  t.expect((await peek(queue, job)).Body).toBe('"once"');
  t.expect((await queue.details()).messageCount).toBe(1);
});

test("the outcome stays unknown if a later attempt is rejected", async (t) => {
  const lossy = await listen(t, createServer(forward(() => true)));
  const error = await failure(
    newClient({ url: [lossy, node.url] })
      .queue("missing")
      .send(1),
  );
  t.expect(error).toMatchObject({ name: "NotFoundError", outcome: "unknown" });
});

test("a send and a worker go on at the next node", async (t) => {
  const broken = await listen(
    t,
    createServer((socket) => socket.destroy()),
  );
  const working = await listen(t, createServer(forward()));
  const queue = newClient({ url: `${broken}, ${working}/` }).queue((await newQueue()).name);
  startWorker(t, queue, (job) => job.data + 1);
  t.expect(await (await queue.send(1)).result()).toBe(2);
});

test("a wait outlives broken connections", async (t) => {
  const queue = await newQueue();
  const { id } = await queue.send(1);
  let responses = 0;
  const isLost = () => {
    if (++responses === 1) startWorker(t, queue, () => "late");
    return responses === 2 || responses === 3;
  };
  const url = await listen(t, createServer(forward(isLost)));
  t.expect(await newClient({ url, retryTimeout: 0 }).queue(queue.name).job(id).result()).toBe("late");
  t.expect(responses).toBeGreaterThan(3);
});

test("a wait ends with its timeout, a cancel, or a job that is not kept", async ({ expect }) => {
  const queue = await newQueue({ keepFinished: 0 });
  const job = await queue.send(1, { keep: 600, key: "k" });
  expect(await failure(job.result({ timeout: 0.2 }))).toBeInstanceOf(WaitTimeoutError);
  expect(await queue.job({ key: "k" }).status()).toMatchObject({ id: job.id, state: "ready", attempts: 0 });
  expect([await queue.job({ key: "k" }).cancel(), await job.cancel()]).toEqual([true, false]);
  expect(await failure(job.result())).toMatchObject({ name: "JobFailedError", state: "cancelled" });
  expect(await failure((await queue.send(2)).result())).toBeInstanceOf(InvalidError);
  expect(await failure(queue.job({ key: "other" }).result())).toBeInstanceOf(NotFoundError);
});

test("without the right manage, a handle cancels its job only while that has its key", async (t) => {
  const { name } = await newQueue({ deduplicationWindow: 0 });
  // The key of the test node has all rights, so this relay rejects what the right send does not allow.
  const relay = http.createServer(async (incoming, response) => {
    const body = await json(incoming);
    if (body.Action === "DeleteMessage" && body.MessageId) response.writeHead(403).end('{"code":"forbidden","outcome":"not_applied"}');
    else response.end(JSON.stringify(await request("POST", `/queue/${name}`, body)));
  });
  const queue = newClient({ url: await listen(t, relay) }).queue(name);
  const first = await queue.send(1, { key: "k", group: "g" });
  t.expect(await first.cancel()).toBe(true);
  const second = await queue.send(2, { key: "k", group: "g" });
  t.expect(await failure(first.cancel())).toMatchObject({ name: "AuthError", code: "forbidden" });
  t.expect([(await first.status()).state, (await second.status()).state]).toEqual(["cancelled", "ready"]);
});

test("a schedule is created, replaced and deleted", async ({ expect }) => {
  const [first, second] = [await newQueue(), await newQueue()];
  await first.schedule(first.name, "0 1 1 1 *", 1, { timeZone: "Europe/Berlin", priority: 3 });
  await second.schedule(first.name, "0 2 1 1 *", 2);
  const schedule = await request("GET", `/schedules/${first.name}`);
  expect(schedule).toMatchObject({ cron: "0 2 1 1 *", time_zone: "UTC", queue: second.name });
  expect(schedule.message).toEqual({ MessageBody: "2" });
  expect([await second.unschedule(first.name), await second.unschedule(first.name)]).toEqual([true, false]);
});

test("a schedule that changes its queue is logged", async ({ expect }) => {
  const lines = [];
  const logging = newClient({ logger: { warn: (line) => lines.push(line) } });
  const [first, second] = [(await newQueue()).name, (await newQueue()).name];
  for (const name of [first, first, second, second]) await logging.queue(name).schedule(first, "0 1 1 1 *", 1);
  expect(lines).toEqual([expect.stringContaining(`schedule ${first} sent to the queue ${first}, and now sends to ${second}`)]);
});

test("a set counts its members", async ({ expect }) => {
  const queue = await newQueue();
  const set = await queue.createSet(queue.name);
  expect(await failure(queue.createSet(queue.name))).toBeInstanceOf(ConflictError);
  const job = await queue.send(1, { set });
  expect(await set.seal()).toMatchObject({ status: "sealed", open: 1 });
  expect(await failure(queue.send(2, { set: set.name }))).toMatchObject({ name: "ConflictError", code: "set_sealed" });
  expect(await failure(set.wait({ timeout: 0 }))).toBeInstanceOf(WaitTimeoutError);
  await job.cancel();
  expect(await client.set(set.name).wait()).toMatchObject({ status: "ended", total: 1, cancelled: 1 });
  await set.delete({ cancel: true });
  expect(await failure(set.status())).toBeInstanceOf(NotFoundError);
});

test("the details of a queue have every setting", async ({ expect }) => {
  const details = await (await newQueue()).details();
  expect(settingNames.filter((name) => details[name] == null)).toEqual([]);
});
