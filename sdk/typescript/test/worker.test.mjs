import { once } from "node:events";
import { createServer } from "node:net";
import { test } from "vitest";
import { z } from "zod";
import { GiveUp, RetryAfter } from "../dist/index.js";
import { client, failure, forward, listen, newClient, newQueue, request, startWorker, until } from "./helpers.mjs";

const reasonOf = async (job) => (await failure(job.result())).reason;

async function untilAborted({ signal }) {
  if (!signal.aborted) await once(signal, "abort");
  throw signal.reason;
}

test("a job has the fields of its message", async (t) => {
  const queue = await newQueue();
  const set = await queue.createSet(queue.name);
  const { MessageId } = await request("POST", `/queue/${queue.name}`, {
    Action: "SendMessage",
    MessageBody: "[1]",
    MessageGroupId: "g",
    MessageDeduplicationId: "k",
    Set: set.name,
    MessageAttributes: { a: "b", price: { DataType: "Number", StringValue: "1.5" }, image: { DataType: "Binary", BinaryValue: "AAEC" } },
  });
  startWorker(t, queue, ({ id, queue, data, attributes, attempt, group, key, set, sent }) => {
    return { id, queue, data, attributes, attempt, group, key, set, isRecent: Math.abs(Date.now() - sent) < 600_000 };
  });
  t.expect(await queue.job(MessageId).result()).toEqual({
    id: MessageId,
    queue: queue.name,
    data: [1],
    attributes: { a: "b", price: "1.5", image: "AAEC" },
    attempt: 1,
    group: "g",
    key: "k",
    set: set.name,
    isRecent: true,
  });
});

test("each job runs once, within the concurrency", async (t) => {
  const queue = await newQueue({ keepFinished: 0 });
  await queue.sendMany(Array.from({ length: 3000 }, (_, data) => ({ data })));
  const seen = [];
  let running = 0;
  let most = 0;
  const { promise, resolve } = deferred();
  const handler = async (job) => {
    most = Math.max(most, ++running);
    if (running === 20) resolve();
    await promise;
    await new Promise(setImmediate);
    seen.push(job.data);
    running--;
  };
  startWorker(t, queue, handler, { concurrency: 20, visibilityTimeout: 600 });
  await until(async () => (await queue.details()).messageCount === 0);
  t.expect([seen.length, new Set(seen).size, most]).toEqual([3000, 3000, 20]);
});

function deferred() {
  let resolve;
  const promise = new Promise((r) => (resolve = r));
  return { promise, resolve };
}

test("RetryAfter and GiveUp decide the next attempt", async (t) => {
  const queue = await newQueue({ retryDelay: 0 });
  const errors = [new RetryAfter(3600), new RetryAfter(3600, "rate_limit"), new GiveUp("no_card")];
  const jobs = await queue.sendMany([0, 1, 2, 3].map((data) => ({ data })));
  startWorker(t, queue, (job) => {
    if (job.attempt === 1) throw errors[job.data] ?? new Error("once");
    return job.attempt;
  });
  t.expect(await jobs[3].result()).toBe(2);
  await t.expect.poll(() => queue.details(), { timeout: 60_000 }).toMatchObject({ delayed: 2, dead: 1 });
  t.expect(await Promise.all(jobs.slice(0, 3).map((job) => job.status()))).toMatchObject([
    { state: "delayed", attempts: 0, reason: undefined },
    { state: "delayed", attempts: 1, reason: "rate_limit" },
    { state: "dead", attempts: 1, reason: "no_card" },
  ]);
});

test("anything that a job throws becomes a reason", async (t) => {
  const queue = await newQueue({ maxAttempts: 1 });
  const hostile = {
    get message() {
      throw new Error("again");
    },
  };
  const cases = [
    [new TypeError("😀".repeat(5_000_000)), /^TypeError: 😀.*worker\.test\.mjs/su],
    ["😀".repeat(5000), /^(😀){1024}$/u],
    [new Error("half \ud83d"), /^half \ufffd\n/],
    [new Error("outer", { cause: new RangeError("inner") }), /^outer\n.*caused by RangeError: inner/s],
    [undefined, /^undefined$/],
    ["", /^unknown error$/],
    [hostile, /^unknown error$/],
  ];
  const jobs = await queue.sendMany(cases.map((_, data) => ({ data })));
  startWorker(t, queue, (job) => Promise.reject(cases[job.data][0]), { concurrency: 3 });
  for (const [i, job] of jobs.entries()) t.expect(await reasonOf(job)).toMatch(cases[i][1]);
});

test("a result that cannot be stored makes only a kept job dead", async (t) => {
  const queue = await newQueue({ keepFinished: 0 }, { result: z.string() });
  const circular = [];
  circular.push(circular);
  const cases = [
    [NaN, "NaN"],
    [circular, "circular"],
    ["ü".repeat(2 ** 17), "result too large"],
    [17, "schema"],
  ];
  const messages = cases.map((_, data) => ({ data }));
  await queue.sendMany(messages);
  const kept = await queue.sendMany(messages, { keep: 600 });
  startWorker(t, queue, (job) => cases[job.data][0]);
  for (const [i, job] of kept.entries()) t.expect(await reasonOf(job)).toMatch(new RegExp(`^invalid_result: .*${cases[i][1]}`));
  await t.expect.poll(() => queue.details(), { timeout: 60_000 }).toMatchObject({ messageCount: 4, dead: 4 });
});

test("JSON values come back unchanged, and schemas can transform them", async (t) => {
  const queue = await newQueue();
  const values = [null, 0, "", false, "half \ud83d"];
  const jobs = await queue.sendMany(values.map((data) => ({ data })));
  startWorker(t, queue, (job) => job.data);
  t.expect(await Promise.all(jobs.map((job) => job.result()))).toEqual(values);

  const date = z.string().transform((text) => new Date(text));
  const dates = await newQueue({}, { payload: date, result: date });
  startWorker(t, dates, (job) => job.data.toISOString());
  t.expect(await (await dates.send("2030-01-02")).result()).toEqual(new Date("2030-01-02"));
});

test("follow-up jobs are sent only with a success, and a wrong one makes the job dead at once", async (t) => {
  const queue = await newQueue();
  const next = await newQueue({}, { payload: z.number() });
  const cases = [
    [() => Promise.reject(new GiveUp("failed")), /^failed/],
    [(job) => job.send("missing", 1), /^follow_up_rejected: .*missing/],
    [(job) => job.send(next, "text"), /^invalid_payload/],
    [(job) => job.send(next, 1, { group: "\ud800" }), /surrogate/],
    [(job) => job.send(next.name, "x".repeat(2 ** 20 - 2)), /^message_too_long/],
    [(job) => Array.from({ length: 500 }, () => job.send(next, 1)), /500 follow-up jobs/],
  ];
  const jobs = await queue.sendMany([...cases, "success"].map((_, data) => ({ data })));
  startWorker(t, queue, (job) => {
    job.send(next, job.data, { key: `after-${job.data}` });
    return cases[job.data]?.[0](job);
  });
  await jobs.pop().result();
  for (const [i, job] of jobs.entries()) t.expect(await reasonOf(job)).toMatch(cases[i][1]);
  t.expect((await next.details()).messageCount).toBe(1);
  t.expect((await next.job({ key: `after-${cases.length}` }).status()).state).toBe("ready");
});

test("a delete whose result is lost sends its follow-up job once", async (t) => {
  const [{ name }, next] = [await newQueue(), await newQueue()];
  let losses = 0;
  const url = await listen(t, createServer(forward((chunk) => chunk.includes('"Sent"') && ++losses === 1)));
  let runs = 0;
  const worker = startWorker(t, newClient({ url }).queue(name), (job) => job.send(next, ++runs));
  await (await client.queue(name).send(1)).result();
  await worker.stop();
  t.expect([losses, runs, (await next.details()).messageCount]).toEqual([2, 1, 1]);
  t.expect(worker.logs).toEqual([t.expect.stringContaining("will try again")]);
});

test("a job reports progress, and is told of its cancellation", async (t) => {
  const queue = await newQueue();
  const handle = await queue.send(1);
  let told;
  startWorker(t, queue, (job) => {
    job.progress("first");
    job.progress(`${"ü".repeat(1000)}x`);
    return untilAborted(job).catch((error) => (told = error));
  });
  await until(async () => (await handle.status()).progress === `${"ü".repeat(511)}x`);
  await handle.cancel();
  t.expect((await until(() => told)).code).toBe("lease_lost");
});

test("a time limit fails the attempt", async (t) => {
  const queue = await newQueue({ maxAttempts: 1 });
  startWorker(t, queue, untilAborted, { timeLimit: 0.05 });
  t.expect(await reasonOf(await queue.send(1))).toMatch(/^time_limit: /);
});

test("a job that the drain time ends keeps its attempt", async (t) => {
  const queue = await newQueue({ maxAttempts: 1 });
  const handle = await queue.send(1);
  const began = deferred();
  const handler = (job) => {
    began.resolve();
    return untilAborted(job);
  };
  const worker = startWorker(t, queue, handler, { drainTime: 0 });
  await began.promise;
  await worker.stop();
  t.expect(await handle.status()).toMatchObject({ state: "ready", attempts: 0 });
});

test("workers share a connection, and stop one by one", async (t) => {
  let connections = 0;
  const shared = newClient({
    url: await listen(
      t,
      createServer(forward()).on("connection", () => connections++),
    ),
  });
  const queues = [await newQueue(), await newQueue()];
  const workers = queues.map(({ name }) => startWorker(t, shared.queue(name), (job) => job.queue));
  for (const [i, queue] of queues.entries()) {
    t.expect(await (await queue.send(1)).result()).toBe(queue.name);
    await workers[i].stop();
  }
  t.expect(connections).toBe(1);
});
