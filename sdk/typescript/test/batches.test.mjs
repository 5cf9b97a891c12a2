import { once } from "node:events";
import { test } from "vitest";
import { z } from "zod";
import { GiveUp, RetryAfter } from "../dist/index.js";
import { run, runBatch } from "../dist/testing.js";
import { newApp, nothing, working } from "./app-helpers.mjs";
import { startProcess, until } from "./helpers.mjs";

const dataOf = (jobs) => jobs.map((job) => job.data);
const resultsOf = (handles) => Promise.all(handles.map((handle) => handle.result()));

/** Declares a batch handler, and sends the numbers from 0. `calls` has the jobs of each call. */
async function backlog(count, options, handler = dataOf) {
  const [app, calls] = [newApp(), []];
  const type = app.batch("b", { retryDelay: 0, ...options }, (jobs) => calls.push(jobs) && handler(jobs));
  const handles = await type.sendMany(Array.from({ length: count }, (_, data) => ({ data })));
  const reaches = (counts) =>
    until(async () => {
      const details = await type.queue.details();
      return Object.keys(counts).every((name) => details[name] === counts[name]);
    });
  return { app, type, calls, handles, reaches };
}

test.for([20, 1])("full batches do not wait, with maxAttempts %i", async (maxAttempts, t) => {
  const { app, calls, handles } = await backlog(50, { size: 10, wait: 60, maxAttempts });
  await working(t, app);
  t.expect(await resultsOf(handles)).toEqual([...handles.keys()]);
  t.expect(calls.map((jobs) => jobs.length)).toEqual(Array(5).fill(10));
});

test("only the poison job among 300 dies", async (t) => {
  const handler = (jobs) => (dataOf(jobs).includes(7) ? Promise.reject(new GiveUp("poison")) : undefined);
  const { app, calls, handles, reaches } = await backlog(300, { size: 100, wait: 0.2, maxAttempts: 3 }, handler);
  await working(t, app);
  await reaches({ finished: 299, dead: 1 });
  t.expect(await handles[7].status()).toMatchObject({ state: "dead", reason: "poison" });
  for (const jobs of calls) {
    t.expect(new Set(jobs.map((job) => job.attempt)).size).toBe(1);
    // Four successful retry batches in a row double the size.
    t.expect(jobs.length).toBeLessThanOrEqual([100, 50, 1][jobs[0].attempt - 1]);
  }
});

test("a job that kills its worker is the only one to die", async (t) => {
  const options = { size: 4, wait: 0.1, maxAttempts: 2, visibilityTimeout: 3, retryDelay: 0 };
  const { app, type, handles } = await backlog(4, options);
  const code = `const app = new (require("fastqueue").App)("${app.name}");
    app.batch("b", ${JSON.stringify(options)}, (jobs) => {
      if (jobs.some((job) => job.data === 3)) process.kill(process.pid, "SIGKILL");
    });
    app.work();`;
  for (let i = 0; i < 2; i++) t.expect(await startProcess(t, ["-e", code]).exit).toBe("SIGKILL");
  await working(t, app);
  await resultsOf(handles.slice(0, 3));
  await until(async () => (await type.queue.details()).dead === 1);
});

test("batches have their own slots, and a busy worker holds one more batch", async (t) => {
  const handler = (jobs) => once(jobs[0].signal, "abort").then(() => jobs[0].signal.throwIfAborted());
  const { app, calls, handles, reaches } = await backlog(20, { size: 3, wait: 60, middleware: [] }, handler);
  const plain = app.job("plain", nothing);
  const stop = await working(t, app, { concurrency: 1, drainTime: 0, middleware: () => "wrapped" });
  await until(() => calls.length === 2);
  t.expect(await (await plain.send()).result()).toBe("wrapped");
  await reaches({ leased: 9 });
  await stop();
  await reaches({ ready: 20 });
  t.expect([calls.length, (await handles[0].status()).attempts]).toEqual([2, 0]);
});

test("an open batch keeps its leases, and leaves out cancelled and unreadable jobs", async (t) => {
  const { app, type, calls, handles, reaches } = await backlog(3, {
    size: 9,
    wait: 7,
    visibilityTimeout: 6,
    payload: z.number(),
    retryDelay: 600,
  });
  const unreadable = await app.client.queue(type.name).send("text");
  await working(t, app);
  await reaches({ leased: 4 });
  await handles[1].cancel();
  await reaches({ leased: 0, delayed: 1 });
  t.expect(calls.map(dataOf)).toEqual([[0, 2]]);
  t.expect((await unreadable.status()).reason).toContain("invalid_payload");
});

test("a shutdown runs the open batch", async (t) => {
  const { app, calls, handles, reaches } = await backlog(3, { size: 9, wait: 60 });
  const stop = await working(t, app);
  await reaches({ leased: 3 });
  await handles[2].cancel();
  await until(() => app.log.includes("lost its lease")); // so the jobs have arrived
  await stop();
  t.expect(calls.map(dataOf)).toEqual([[0, 1]]);
  t.expect(await resultsOf(handles.slice(0, 2))).toEqual([0, 1]);
});

test("a cancel interrupts a batch only when all its jobs are gone", async (t) => {
  const { app, calls, handles } = await backlog(4, { size: 2, wait: 60, concurrency: 1 }, (jobs) =>
    jobs[0].data === 0 ? new Promise(nothing) : dataOf(jobs),
  );
  await working(t, app);
  const [{ signal }] = await until(() => calls[0]);
  await handles[0].cancel();
  await until(() => app.log.includes("lost its lease"));
  t.expect(signal.aborted).toBe(false);
  await handles[1].cancel();
  t.expect(await resultsOf(handles.slice(2))).toEqual([2, 3]);
  t.expect(signal.reason.code).toBe("lease_lost");
});

test("the time limit starts with the function, and fails every job", async (t) => {
  const handler = (jobs) => once(jobs[0].signal, "abort").then(() => Promise.reject(new Error("interrupted")));
  const { app, handles, reaches } = await backlog(2, { size: 9, timeLimit: 0.1, retryDelay: 600 }, handler);
  await working(t, app);
  await reaches({ delayed: 2 });
  for (const handle of handles) t.expect((await handle.status()).reason).toMatch(/^time_limit.*interrupted/s);
});

test("a pause covers all groups of a batch, and returns the waiting jobs", async (t) => {
  const handler = () => Promise.reject(new RetryAfter(600, { pause: "group" }));
  const { app, calls, reaches } = await backlog(10, { size: 6, wait: 60, group: (n) => n % 2 }, handler);
  await working(t, app);
  await reaches({ pausedGroups: 2, delayed: 6, ready: 4 });
  t.expect(calls).toHaveLength(1);
});

test("each job has its own outcome, follow-up jobs and progress", async ({ expect }) => {
  const type = newApp().batch("b", { size: 9 }, (jobs) => {
    for (const job of jobs) job.send("next", job.data);
    jobs[0].progress(`${new Set(jobs.map((job) => job.id)).size} jobs`);
    return ["ok", new Error("bad"), new GiveUp(), new RetryAfter(9, { pause: "queue" })].slice(0, jobs.length);
  });
  expect(await runBatch(type, [1, 2, 3, 4])).toMatchObject([
    { state: "done", result: "ok", followUps: [{ data: 1 }], progress: ["4 jobs"] },
    { state: "retry", followUps: [], progress: [] },
    { state: "dead" },
    { state: "retry", pause: "queue" },
  ]);
  expect(await run(type, 1)).toMatchObject({ result: "ok", progress: ["1 jobs"] });
  await expect(runBatch(type, [])).rejects.toThrow("from 1 to 9");
});

const failAll = (jobs) => jobs.map(() => Promise.reject(new Error("bad")));

test.for([
  ["1 results for 2 jobs", () => [1]],
  ["'ab' for 2 jobs", () => "ab"],
  ["changed its array", (jobs) => dataOf(jobs.reverse())],
  ["gave up", () => new GiveUp()],
  ["bad", failAll],
  ["1 results", (jobs) => failAll(jobs.slice(1))],
  ["no Error", (jobs) => Promise.allSettled(jobs.map(() => Promise.reject("no Error")))],
  ["bad", (jobs) => Promise.allSettled(failAll(jobs))],
  [/invalid_step: .*A batch handler cannot/, (jobs) => jobs[0].step("a", nothing), "dead"],
  [/invalid_step: .*A batch handler cannot/, (jobs) => jobs[0].wait("a", 1), "dead"],
])("all jobs fail with %s", async ([text, handler, first = "retry"], { expect }) => {
  const runs = await runBatch(newApp().batch("b", { size: 2 }, handler), [1, 2]);
  expect(runs.map(({ state }) => state)).toEqual([first, "retry"]);
  for (const { error } of runs) expect(String(error)).toMatch(text);
});

test.for([
  [{}, "size must be a number from 1 to 1000"],
  [{ size: 0 }, "size must be a number from 1 to 1000"],
  [{ size: 1.5 }, "whole number"],
  [{ size: 2, wait: 500 }, "wait must be a number from 0 to 60"],
  [{ size: 1000, concurrency: 100 }, "from 1 to 99"],
  [{ size: 2, fifo: true }, "excludes fifo"],
  [{ size: 2, processes: 2 }, "without processes"],
  [{ size: 2, middleware: nothing }, "can only be []"],
])("%j is rejected", ([options, text], { expect }) => {
  expect(() => newApp().batch("b", options, nothing)).toThrow(text);
});

test("low limits get a warning, and middleware is never skipped silently", async ({ expect }) => {
  const app = newApp();
  app.batch("a", { size: 9, maxLeased: 9, maxPerSecond: 0 }, nothing);
  expect(app.log).toBe("");
  app.batch("b", { size: 9, maxPerSecond: 8, maxAttempts: 1 }, nothing);
  expect(app.log).toMatch(/maxPerSecond counts jobs.*\n.*With maxAttempts: 1/);
  await expect(app.work({ middleware: nothing })).rejects.toThrow("Declare middleware: []");
});

test("the results of Promise.allSettled are unwrapped", async ({ expect }) => {
  const job = newApp().batch("b", { size: 2 }, (jobs) => Promise.allSettled(dataOf(jobs)));
  expect((await runBatch(job, [1, 2])).map(({ result }) => result)).toEqual([1, 2]);
});
