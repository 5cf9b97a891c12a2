import { createServer } from "node:net";
import { test } from "vitest";
import { z } from "zod";
import { App } from "../dist/index.js";
import { run, runBatch, startNode } from "../dist/testing.js";
import { appWith, cron, Doc, doc, nothing } from "./app-helpers.mjs";
import { failure, forward, listen, newClient, newQueue } from "./helpers.mjs";
import timesOf from "./modules/planned.mjs";

test("a schedule is created, replaced, listed and deleted", async ({ expect }) => {
  const app = appWith();
  const digest = app.job("digest", { maxSchedules: 2, payload: Doc, group: (data) => data.customer }, nothing);
  const id = "../a/b?c&d=+ %ü";
  await digest.scheduleFor(id, "0 9 1 1 *", doc);
  await digest.scheduleFor(id, cron, { ...doc, id: 2 }, { timeZone: "Asia/Tokyo" });
  await digest.scheduleFor(17, cron, doc, { group: "other" });
  const [first, ...others] = await Array.fromAsync(digest.schedules({ group: "acme" }));
  const next = expect.any(Date);
  expect([first, others]).toEqual([{ id, cron, timeZone: "Asia/Tokyo", data: { ...doc, id: 2 }, group: "acme", next }, []]);
  expect(first.next.toISOString()).toContain("-12-31T17:00:00");
  expect(await Array.fromAsync(digest.schedules({ id: 17 }))).toMatchObject([{ id: "17", timeZone: "UTC" }]);
  expect((await digest.queue.details()).schedules).toBe(2);
  expect((await failure(digest.scheduleFor("third", cron, doc))).message).toMatch(/limit_reached.*max_schedules/);

  const remote = appWith().remote(digest.name);
  expect([await remote.unscheduleFor(id), await remote.unscheduleFor(id)]).toEqual([true, false]);
  expect(await Array.fromAsync(remote.schedules())).toMatchObject([{ id: "17" }]);
});

test("a job type has no schedules before its queue exists, and needs no payload", async ({ expect }) => {
  const digest = appWith().job("digest", { maxSchedules: 1, payload: z.null() }, nothing);
  expect(await Array.fromAsync(digest.schedules())).toEqual([]);
  expect((await failure(Array.fromAsync(appWith().remote(digest.name).schedules()))).code).toBe("queue_not_found");
  await digest.scheduleFor("a", cron, undefined); // as in a send
  expect(await Array.fromAsync(digest.schedules())).toMatchObject([{ id: "a", data: null }]);
});

test("a key needs ifExists, even if the job type has its own cron", async ({ expect }) => {
  const digest = appWith().job("digest", { maxSchedules: 1, cron }, nothing);
  expect((await failure(digest.scheduleFor("a", cron, null, { key: "a" }))).message).toContain("a key needs ifExists");
});

test("a plain queue lists all pages, and payloads keep their types", async ({ expect }) => {
  const queue = await newQueue({ maxSchedules: 2000 });
  const since = new Date(0);
  const ids = Array.from({ length: 1100 }, (_, i) => String(1000 + i));
  await Promise.all(ids.map((id) => queue.scheduleFor(id, cron, { since })));
  const all = await Array.fromAsync(queue.schedules());
  expect(all.map(({ id }) => id)).toEqual(ids);
  expect(all[0].data).toEqual({ since });
  const text = await newQueue({ maxSchedules: 1 }, { text: true });
  await text.scheduleFor("a", cron, "12");
  expect(await Array.fromAsync(text.schedules())).toMatchObject([{ data: "12" }]);
});

test("a bad schedule is refused, and leaves the old one", async ({ expect }) => {
  const digest = appWith().job("digest", { maxSchedules: 9, payload: z.string() }, nothing);
  await digest.scheduleFor("a", cron, "old");
  for (const call of [
    () => digest.scheduleFor("", cron, "new"),
    () => digest.scheduleFor(undefined, cron, "new"),
    () => digest.scheduleFor("a".repeat(129), cron, "new"),
    () => digest.scheduleFor("a", "daily at nine", "new"),
    () => digest.scheduleFor("a", cron, 1),
    () => digest.scheduleFor("a", cron, "x".repeat(2000)),
    () => digest.scheduleFor("a", cron, "new", { timeZone: "Mars/Base" }),
    () => digest.scheduleFor("a", cron, "new", { timeZone: null }),
    () => digest.scheduleFor("a", "@daily Asia/Tokyo", "new", { timeZone: "UTC" }),
    () => digest.scheduleFor("a", cron, "new", { timezone: "Asia/Tokyo" }),
    () => digest.scheduleFor("a", cron, "new", { at: new Date() }),
    () => digest.unscheduleFor(),
    () => digest.schedules({ id: undefined }).next(),
    () => digest.schedules({ group: "" }).next(),
    () => digest.schedules("a").next(),
  ]) {
    expect((await failure(call())).name, String(call)).toBe("InvalidError");
  }
  expect(await Array.fromAsync(digest.schedules())).toMatchObject([{ id: "a", data: "old" }]);
});

test("a deletion whose response is lost still reports that the schedule existed", async (t) => {
  const queue = await newQueue({ maxSchedules: 1 });
  await queue.scheduleFor("a", cron, 1);
  let responses = 0;
  const url = await listen(t, createServer(forward(() => ++responses === 1)));
  t.expect(await newClient({ url }).queue(queue.name).unscheduleFor("a")).toBe(true);
  t.expect(responses).toBeGreaterThan(1);
});

test("handlers, child processes and batches get the planned time", async (t) => {
  const node = await startNode();
  t.onTestFinished(node.stop);
  const app = new App("news", { client: node.client, maxSchedules: 9, keepFinished: 30 * 86_400 });
  const types = [
    app.job("plain", timesOf),
    app.job("retried", (job) => (job.attempt === 1 ? Promise.reject(new Error("once")) : timesOf(job))),
    app.job("child", new URL("modules/planned.mjs", import.meta.url)),
    app.batch("batch", { size: 2, wait: 0 }, (jobs) => jobs.map(timesOf)),
  ];
  const daily = `0 ${(new Date().getUTCHours() + 9 + 12) % 24} * * *`;
  const ordinary = app.job("ordinary", { cron: daily, timeZone: "Asia/Tokyo" }, timesOf);
  await app.sync();
  // Both customers' jobs must run, although the job type's own cron allows only one at a time.
  for (const id of ["a", "b"]) await ordinary.scheduleFor(id, daily, null, { timeZone: "Asia/Tokyo" });
  for (const type of types) await type.scheduleFor("a", daily, null, { timeZone: "Asia/Tokyo" });
  const [{ next }] = await Array.fromAsync(ordinary.schedules());
  const unplanned = await types[0].send();
  const stop = new AbortController();
  const working = app.work({ signal: stop.signal, logger: { warn() {} } });
  await node.advance(86_400);
  stop.abort();
  await working;

  const local = `${new Date(next.getTime() + 9 * 3_600_000).toISOString().slice(0, 19)}+09:00`;
  const jobs = (await Array.fromAsync(node.client.jobs())).filter(({ id }) => id !== unplanned.id);
  t.expect(jobs.map(({ result }) => result)).toEqual(Array(types.length + 3).fill([next.getTime(), local]));
  t.expect(await unplanned.result()).toEqual([null, null]);
  t.expect(await Array.fromAsync(types[0].schedules())).toMatchObject([{ last: next, error: undefined }]);
});

test("a unit test sets the planned time", async ({ expect }) => {
  const planned = "2027-01-06T08:00:00+09:00";
  const time = Date.UTC(2027, 0, 5, 23);
  expect((await run(timesOf, null, { planned })).result).toEqual([time, planned]);
  expect((await run(timesOf, null, { planned: new Date(time) })).result).toEqual([time, "2027-01-05T23:00:00Z"]);
  const batch = new App("a").batch("batch", { size: 2 }, (jobs) => jobs.map(timesOf));
  expect(await runBatch(batch, [null], { planned })).toMatchObject([{ result: [time, planned] }]);
  for (const bad of ["2027-01-06T08:00:00", "2027-13-06T08:00:00Z", new Date(Number.NaN), time]) {
    expect((await failure(run(timesOf, null, { planned: bad }))).message).toContain("planned must be");
  }
});
