// How the outcomes of batches change their size.

import { test } from "vitest";
import { BatchSizes } from "../dist/engine/batch-sizes.js";
import { RetryAfter } from "../dist/index.js";
import { appWith, working } from "./app-helpers.mjs";
import { until } from "./helpers.mjs";

const attempt = (number, Confirm) => ({ Confirm, SystemAttributes: { ApproximateReceiveCount: String(number) } });
const returned = (fields) => ({ action: "ReturnMessage", fields });

/** Works on the numbers from 0 until the queue has these counts, and returns the jobs of each call. */
async function callsUntil(t, counts, { count, ...options }, handler) {
  const [app, calls] = [appWith({ retryDelay: 0 }), []];
  const type = app.batch("b", { wait: 0.05, ...options }, (jobs) => calls.push(jobs) && handler(jobs));
  await type.sendMany(Array.from({ length: count }, (_, data) => ({ data })));
  await working(t, app);
  await until(async () => {
    const details = await type.queue.details();
    return Object.keys(counts).every((name) => details[name] === counts[name]);
  });
  return calls;
}

test("after an outage, batches grow again", async (t) => {
  const handler = (jobs) => jobs.map((job) => (job.attempt < 2 ? new Error("down") : 1));
  const calls = await callsUntil(t, { finished: 80 }, { count: 80, size: 7 }, handler);
  const sizes = calls.filter((jobs) => jobs.every((job) => job.attempt === 2)).map((jobs) => jobs.length);
  t.expect(Math.max(...sizes)).toBeGreaterThan(1);
});

test("a poison job still dies alone", async (t) => {
  const handler = (jobs) => (jobs.some((job) => job.data === 7) ? new Error("poison") : undefined);
  const calls = await callsUntil(t, { finished: 59, dead: 1 }, { count: 60, size: 20, maxAttempts: 5 }, handler);
  t.expect(calls.findLast((jobs) => jobs.some((job) => job.data === 7))).toHaveLength(1);
});

test("a batch above a limit of tokens shrinks until it passes", async (t) => {
  const handler = (jobs) => (jobs.length > 4 ? new RetryAfter(0) : undefined);
  const calls = await callsUntil(t, { finished: 16 }, { count: 16, size: 8, wait: 60 }, handler);
  t.expect(calls.slice(0, 5).map((jobs) => jobs.length)).toEqual([8, 8, 8, 8, 8]);
});

test("retries are full after 28 successes, until a batch fails, and a last attempt stays alone", ({ expect }) => {
  const [sizes, retry] = [new BatchSizes(100), attempt(6)];
  for (let i = 0; i < 27; i++) sizes.note([retry], [undefined], 0, 0);
  expect(sizes.sizeFor(retry)).toBe(64);
  sizes.note([retry], [undefined], 0, 0);
  expect([sizes.sizeFor(retry), sizes.sizeFor(attempt(6, true))]).toEqual([100, 1]);
  sizes.note([attempt(1)], [returned({ Error: "down" })], 0, 0);
  expect([sizes.sizeFor(retry), sizes.sizeFor(attempt(1))]).toEqual([1, 100]);
});

/** Runs a batch in each second for ten minutes, and returns the sizes of those that pass. The others are snoozed until the next minute. */
function simulate(passes) {
  const [sizes, passed] = [new BatchSizes(100), []];
  for (let second = 0; second < 600; second++) {
    const size = sizes.sizeFor(attempt(1));
    const ending = passes(size, second % 60) ? void passed.push(size) : returned({ DelaySeconds: 60 - (second % 60) });
    sizes.note([attempt(1)], [ending], 1000 * second, 1000 * second);
  }
  return passed;
}

test("a limit of requests keeps batches full, and one of tokens lets them grow back", ({ expect }) => {
  expect(simulate((_size, second) => second < 3)).toEqual(Array(30).fill(100));
  let successes = 0;
  expect(simulate((size) => (size <= 50 || successes >= 4) && ++successes).slice(0, 6)).toEqual([50, 50, 50, 50, 100, 100]);
});
