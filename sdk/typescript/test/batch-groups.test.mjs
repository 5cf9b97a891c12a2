import { test } from "vitest";
import { RetryAfter } from "../dist/index.js";
import { appWith, working } from "./app-helpers.mjs";
import { until } from "./helpers.mjs";

const inGroups = (count, groups) => Array.from({ length: count }, (_, data) => ({ data, group: groups[data % groups.length] }));

test("with byGroup, each batch has one group, and a paused group holds up no other", async (t) => {
  const [app, calls] = [appWith(), []];
  const type = app.batch("b", { size: 5, wait: 0.1, byGroup: true }, (jobs) => {
    calls.push(jobs.map((job) => job.group));
    if (jobs[0].group === "a") throw new RetryAfter(600, { pause: "group" });
  });
  await type.sendMany(inGroups(40, ["a", "b", "c", undefined]));
  await working(t, app);
  await until(async () => (await type.queue.details()).finished === 30);
  t.expect(calls.filter((groups) => new Set(groups).size > 1)).toEqual([]);
  t.expect(Math.max(...calls.map((groups) => groups.length))).toBeGreaterThan(1);
});

test("many small groups neither wait for jobs that cannot arrive, nor lease more jobs", async (t) => {
  const app = appWith();
  const leased = [];
  const type = app.batch("b", { size: 3, wait: 60, concurrency: 1, byGroup: true }, async () => {
    leased.push((await type.queue.details()).leased);
  });
  await type.sendMany(inGroups(20, [..."abcdefghijklmnopqrst"]));
  await working(t, app);
  await t.expect.poll(() => leased.length, { timeout: 30_000 }).toBeGreaterThanOrEqual(14);
  t.expect(leased[0]).toBe(6); // later counts include jobs whose acknowledgement is on its way
});

test("after a pause for a batch with several groups, one limited group holds up no other", async (t) => {
  const app = appWith();
  const batches = [];
  const type = app.batch("b", { size: 2, wait: 1, concurrency: 1 }, (jobs) => {
    const groups = jobs.map(({ group }) => group);
    batches.push(groups.toSorted().join());
    if (groups.includes("a")) throw new RetryAfter(1, { pause: "group" });
  });
  const [, other] = await type.sendMany(inGroups(2, ["a", "b"]));
  await working(t, app);
  await other.result({ timeout: 60 });
  t.expect(batches.filter((groups) => groups === "a,b")).toHaveLength(1);
  t.expect(() => app.batch("c", { size: 2, byGroup: 1 }, () => {})).toThrow("byGroup must be true or false");
});
