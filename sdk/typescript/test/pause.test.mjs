import { AsyncResource } from "node:async_hooks";
import { once } from "node:events";
import { Readable } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import { test } from "vitest";
import { Dispatcher, Runner } from "../dist/engine/dispatcher.js";
import { State, toWall } from "../dist/engine/protocol.js";
import { Leases } from "../dist/engine/thread/leases.js";
import { GiveUp, RetryAfter } from "../dist/index.js";
import * as copy from "../dist/job.js?copy";
import { run } from "../dist/testing.js";
import { client, newQueue, startWorker, until } from "./helpers.mjs";

const limited = (pause = "queue") => new RetryAfter(600, "429", { pause });
const fail = () => Promise.reject(limited());
const failWhenTold = (job) => once(job.signal, "abort").then(fail);

test.for([
  ["a handler", fail, "delayed"],
  ["a last attempt", fail, "dead", { maxAttempts: 1 }],
  ["a group with GiveUp", () => Promise.any([Promise.reject(new GiveUp()), fail()]), "dead"],
  ["a step's last try", (job) => job.step("a", fail, { attempts: 1 }).catch(() => {}), "done"],
  ["a step after its timeout", (job) => job.step("a", () => failWhenTold(job), { timeout: 0.01 }), "delayed"],
  ["a job after its time limit", failWhenTold, "delayed", {}, { timeLimit: 0.01 }],
  ["a handler in middleware", fail, "delayed", {}, { middleware: (_, next) => next().catch(() => {}) }],
  ["a child process", new URL("modules/pause.mjs", import.meta.url), "delayed"],
])("%s pauses the queue", async ([, handler, state, settings, options], t) => {
  const queue = await newQueue(settings);
  const [first, second] = await queue.sendMany([{ data: 1 }, { data: 2 }]);
  const { stop } = startWorker(t, queue, handler, options);
  await until(async () => (await first.status()).state === state);
  await stop();
  t.expect(await queue.details()).toMatchObject({ paused: false, pause: { job: first.id } });
  t.expect(await second.status()).toMatchObject({ state: "ready", attempts: 0 });
});

test("other groups go on, and a resume needs no new worker", async (t) => {
  const queue = await newQueue();
  await queue.sendMany(Array.from({ length: 100 }, (_, data) => ({ data, group: "ab"[data % 2] })));
  const calls = { a: 0, b: 0 };
  startWorker(t, queue, ({ group }) => (++calls[group] === 20 && group === "a" ? limited("group") : 1));
  await until(async () => calls.b === 50 && (await queue.details()).leased === 0);
  t.expect(calls.a).toBe(20);
  t.expect(await queue.details()).toMatchObject({ pausedGroups: 1, ready: 30 });
  await queue.update({ liftPauses: true });
  await until(() => calls.a === 50);
});

test.for([
  ["pause_shortened", new RetryAfter(365 * 86_400, { pause: "group" })],
  ["pause_shortened", new RetryAfter(365 * 86_400, { pause: "queue" })],
])("the worker logs %s", async ([code, error], t) => {
  const queue = await newQueue();
  const job = await queue.send(1);
  const { logs } = startWorker(t, queue, () => error);
  await until(async () => (await job.status()).state === "delayed");
  await until(() => logs.join().includes(code));
});

test("until the answer, no affected job begins that is prefetched, confirmed or new", async ({ expect }) => {
  const dispatcher = new Dispatcher(() => {});
  const handler = (job) => (job.id === "1" ? limited("group") : undefined);
  const task = { ...client.queue("q").parts, handler, context: new AsyncResource("test") };
  const runner = new Runner(1, task, { concurrency: 2, leaseMs: 600_000, timeLimitMs: Infinity });
  dispatcher.add(runner);
  const offer = async (firstId, groups) => {
    const Messages = [...groups].map((MessageGroupId, i) => {
      return { MessageId: `${firstId + i}`, Body: "0", Confirm: firstId + i === 0, SystemAttributes: { MessageGroupId } };
    });
    const states = new Int32Array(groups.length);
    dispatcher.offer(runner, { frame: JSON.stringify({ Messages }), firstId, states, leased: toWall(performance.now()) });
    await until(() => states.at(-1) === State.done);
    return [...states];
  };
  expect(await offer(0, "aaab")).toEqual([State.returned, State.begun, State.returned, State.done]);
  expect(await offer(4, "ab")).toEqual([State.returned, State.done]);
});

test.for([
  [{ status: 400, code: "invalid", detail: "Pause.Seconds is too large." }, "Pause.Seconds is too large"],
  [{ status: 409, code: "receipt_superseded", detail: "" }, "receipt_superseded"],
])("a return waits for its pause, and follows a rejection unchanged: %j", async ([failure, text], { expect }) => {
  const [writes, logs] = [[], []];
  const add = (_action, fields, _deadline, done) => writes.push({ fields: JSON.parse(`{${fields}}`), done });
  const leases = new Leases({ queue: "q", leaseMs: 30_000 }, { add }, { log: (...all) => logs.push(all) });
  leases.add([{ MessageId: "m", ReceiptHandle: "r" }], 1, new Int32Array([State.begun]), performance.now());
  leases.pauseDeliveries({ id: 1, pause: { Scope: "queue", Seconds: 9 } });
  leases.end(1, { action: "ReturnMessage", fields: { DelaySeconds: 9 } });
  await nextTurn();
  expect(writes).toHaveLength(1);
  writes[0].done(failure);
  await nextTurn();
  expect(writes[1].fields).toEqual({ QueueName: "q", ReceiptHandle: "r", DelaySeconds: 9 });
  expect(logs).toEqual([[expect.stringContaining(text), `pause ${failure.code}`]]);
});

test("a test run shows the pause", async ({ expect }) => {
  const cause = new copy.RetryAfter(5, { pause: "group" });
  const wrapped = () => Promise.reject(new Error("outer", { cause }));
  expect(await run(wrapped, 1, { group: "a", lastAttempt: true })).toMatchObject({ state: "retry", pause: "group" });
  expect(await run(() => new RetryAfter(5), 1)).not.toHaveProperty("pause");
});

test("options are checked, and other objects stay reasons", ({ expect }) => {
  expect(() => new RetryAfter(1, { pause: true })).toThrow('pause must be "queue" or "group", but is true');
  expect(() => new RetryAfter(1, { pause: "queue", reason: "a" })).toThrow("no option reason");
  expect(new RetryAfter(1, { pause: undefined }).reason).toBeUndefined();
  for (const reason of [new Readable(), { status: 429 }, limited()]) expect(new RetryAfter(1, reason).reason).toBe(reason);
});

test("a pause takes the header as it is", ({ expect }) => {
  const secondsOf = (header) => new RetryAfter(header, { pause: "queue" }).seconds;
  expect(["7", " 2.5 ", "0", "Sun, 06 Nov 1994 08:49:37 GMT", null, "", "soon", NaN].map(secondsOf)).toEqual([7, 3, 1, 1, 30, 30, 30, 30]);
  expect(secondsOf(new Date(Date.now() + 3_600_000).toUTCString())).toBeCloseTo(3600, -3);
});

test("a header can name a time in each usual form, or be doubled", ({ expect }) => {
  const secondsOf = (header) => new RetryAfter(header, { pause: "queue" }).seconds;
  const time = new Date(Date.now() + 3_600_000);
  const [day, date, month, year, clock] = time.toUTCString().split(/,? /);
  const [iso, http, asctime] = [time.toISOString(), time.toUTCString(), `${day} ${month} ${date} ${clock} ${year}`];
  for (const header of [`${+time}`, `${Math.floor(time / 1000)}`, iso, iso.slice(0, -1), http, `${http}, ${http}`, asctime]) {
    expect(secondsOf(header), header).toBeCloseTo(3600, -3);
  }
  expect(["5, 5", "5s", "in 2050", "-5", "1e3", "1.2.3"].map(secondsOf)).toEqual([5, 30, 30, 30, 30, 30]);
});
