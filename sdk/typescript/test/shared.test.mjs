// Workers with several queues, follow-up jobs for full queues, and what a job knows of its past.

import { setTimeout as sleep } from "node:timers/promises";
import { test } from "vitest";
import { nextReport } from "../dist/engine/thread/rejection.js";
import { Worker } from "../dist/index.js";
import { client, failure, newQueue, request, startWorker, until } from "./helpers.mjs";

const fill = (queue, length) => queue.sendMany(Array.from({ length }, (_, data) => ({ data })));
const quiet = { warn() {} };

function start(t, options, add) {
  const controller = new AbortController();
  const worker = new Worker({ signal: controller.signal, logger: quiet, ...options });
  add(worker);
  const ended = worker.run();
  t.onTestFinished(() => {
    controller.abort();
    return ended;
  });
}

test("queues share the slots of their worker, and take turns", async (t) => {
  const queues = await Promise.all([newQueue(), newQueue(), newQueue()]);
  for (const queue of queues) await fill(queue, 6);
  const worker = new Worker({ concurrency: 2, untilEmpty: true });
  const order = [];
  let [running, most] = [0, 0];
  for (const queue of queues) {
    worker.add(queue, async (job) => {
      order.push(job.queue);
      most = Math.max(most, ++running);
      await sleep(60);
      running--;
    });
  }
  await worker.run();
  t.expect([most, order.length, new Set(order.slice(0, 8)).size]).toEqual([2, 18, 3]);
});

test("a job without a slot stays in its queue, and the first queue goes first", async (t) => {
  const [first, second] = [await newQueue(), await newQueue()];
  const releases = [];
  const handler = (job) => new Promise((resolve) => releases.push({ queue: job.queue, resolve }));
  start(t, { concurrency: 1, order: "added", drainTime: 0 }, (worker) => worker.add(first, handler).add(second, handler));
  await second.send(0);
  await until(() => releases.length === 1);
  await sleep(700); // until the node has the lower credit
  await fill(second, 1);
  await fill(first, 2);
  for (let i = 0; i < 5; i++, await sleep(50)) t.expect([(await first.details()).leased, (await second.details()).leased]).toEqual([0, 1]);
  for (let i = 0; i < 4; i++) (await until(() => releases[i])).resolve();
  t.expect(releases[1].queue === first.name || releases[2].queue === first.name).toBe(true);
});

test("untilEmpty follows jobs between its queues, and ignores delayed jobs and paused queues", async (t) => {
  const [ping, pong, paused] = [await newQueue(), await newQueue(), await newQueue({ paused: true })];
  await Promise.all([ping.send(9), ping.send(0, { delay: 600 }), paused.send(0)]);
  let runs = 0;
  const passTo = (queue) => (job) => void (++runs && job.data > 0 && job.send(queue, job.data - 1));
  await new Worker({ untilEmpty: true }).add(ping, passTo(pong)).add(pong, passTo(ping)).add(paused, passTo(ping)).run();
  t.expect(runs).toBe(10);
});

test("a missing queue stops the whole worker, and wrong options are rejected", async (t) => {
  const queue = await newQueue();
  const worker = new Worker().add(queue, () => {}).add(client.queue("missing"), () => {});
  t.expect((await failure(worker.run())).code).toBe("queue_not_found");
  t.expect((await failure(new Worker().run())).message).toMatch("no queue");
  t.expect(() => worker.add("name", () => {})).toThrow("must be a queue");
  t.expect(() => new Worker({ order: "added" })).toThrow("needs the option concurrency");
  t.expect(() => new Worker({ concurrency: 0 })).toThrow("concurrency must be");
});

test("a finished job waits for a full queue, and leaves its slot to the queue that must drain", async (t) => {
  const [queue, full] = [await newQueue(), await newQueue({ maxLength: 1, paused: true })];
  await full.send(0);
  const jobs = await fill(queue, 3);
  let runs = 0;
  start(t, { concurrency: 1 }, (worker) => {
    worker.add(queue, (job) => job.send(full, ++runs), { visibilityTimeout: 4 }).add(full, () => {});
  });
  await jobs[0].result(); // twice the maximum length
  await until(async () => (await jobs[1].status()).progress?.includes(full.name));
  await sleep(4200);
  t.expect([runs, (await jobs[1].status()).state, (await jobs[2].status()).state]).toEqual([2, "leased", "ready"]);
  await request("PATCH", `/queues/${full.name}`, { paused: false });
  await Promise.all(jobs.map((job) => job.result()));
  t.expect(runs).toBe(3);
});

test("after the drain time, a job that waits for a full queue returns without using an attempt", async (t) => {
  const [queue, full] = [await newQueue({ maxAttempts: 1 }), await newQueue({ maxLength: 1 })];
  await full.send(0);
  const [tooMany, waiting] = await queue.sendMany([{ data: 3 }, { data: 2 }]);
  const worker = startWorker(t, queue, (job) => Array.from({ length: job.data }, () => job.send(full, 0)).length, { drainTime: 0.3 });
  t.expect((await failure(tooMany.result())).reason).toMatch(/^follow_up_rejected/);
  await until(async () => (await waiting.status()).progress);
  await worker.stop();
  t.expect(await waiting.status()).toMatchObject({ state: "ready", attempts: 0 });
  t.expect(worker.logs.at(-1)).toMatch("will run again");
});

test("progress, log and reason name the one queue that rejects a follow-up job", async (t) => {
  const [queue, free] = [await newQueue(), await newQueue()];
  const [first, second] = [await newQueue({ maxLength: 1 }), await newQueue({ maxLength: 1 })];
  await Promise.all([first.send(0), second.send(0)]);
  const targets = [
    [free, "missing"],
    [free, first, first, second, second],
  ];
  const [dead, waiting] = await fill(queue, 2);
  const worker = startWorker(t, queue, (job) => targets[job.data].map((to) => job.send(to, 0)).length, { drainTime: 0 });
  const { reason } = await failure(dead.result());
  t.expect(reason).toMatch("A follow-up job for missing was rejected: ");
  t.expect(await until(async () => (await waiting.status()).progress)).toMatch(`jobs in ${first.name}: Its queue would`);
  await first.update({ maxLength: 9 });
  await until(async () => (await waiting.status()).progress.includes(`jobs in ${second.name}: `));
  await worker.stop();
  t.expect(worker.logs.at(-1)).toMatch(`because ${second.name} still has no room`);
  t.expect([reason, ...worker.logs].join()).not.toMatch(new RegExp(`Send\\[|${free.name}`));
});

test("a job that waits for room is reported once a minute", ({ expect }) => {
  const times = [];
  let report;
  for (let second = 0; second < 150; second += 5) {
    const next = nextReport(report, "stock", 1000 * second);
    if (next !== report) times.push(second);
    report = next;
  }
  expect(times).toEqual([0, 60, 120]);
});

test("a job sends 500 follow-up jobs", async (t) => {
  const [queue, next] = [await newQueue(), await newQueue()];
  await queue.send(1);
  await queue.work((job) => Array.from({ length: 500 }, (_, i) => job.send(next, i)).length, { untilEmpty: true });
  t.expect((await next.details()).ready).toBe(500);
});

test("a job knows its failures, its last attempt and where it died, and middleware sees its errors", async (t) => {
  const dead = await newQueue();
  const queue = await newQueue({ maxAttempts: 2, retryDelay: 0, deadLetterQueue: dead.name });
  await queue.send(1);
  const [seen, errors] = [[], []];
  const handler = (job) => {
    seen.push([job.lastAttempt, job.failures.map(({ error }) => error), job.diedIn]);
    if (!job.diedIn) throw `failure ${job.attempt}`;
  };
  const middleware = (_job, next) => next().catch((error) => errors.push(error) && Promise.reject(error));
  await new Worker({ untilEmpty: true, middleware, logger: quiet }).add(dead, handler).add(queue, handler).run();
  t.expect(errors).toEqual(["failure 1", "failure 2"]);
  t.expect(seen).toEqual([
    [false, [], undefined],
    [true, ["failure 1"], undefined],
    [false, ["failure 1", "failure 2"], queue.name],
  ]);
});
