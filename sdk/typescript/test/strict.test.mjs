// These tests change the environment or the console, so they run in turn.

import { afterEach, beforeEach, test as concurrent, vi } from "vitest";
import { z } from "zod";
import { App, InvalidError, RetryAfter, Worker } from "../dist/index.js";
import { run } from "../dist/testing.js";
import { newApp, nothing, working } from "./app-helpers.mjs";
import { deliver } from "./deliver.mjs";
import { failure, newQueue, until } from "./helpers.mjs";

const test = concurrent.sequential;
beforeEach(() => {
  vi.stubEnv("FASTQUEUE_STRICT", "1");
  vi.spyOn(console, "warn").mockImplementation(nothing);
});
afterEach(() => void vi.unstubAllEnvs().restoreAllMocks());

const cents = new App("a").remote("cents", { payload: z.number().transform((dollars) => 100 * dollars) });
const undo = { attempts: 1, onRollback: ["undo", 1] };

test("a mistake throws each time before its effect, unless it is silenced", async ({ expect }) => {
  const queue = await newQueue();
  const signal = () => queue.send(1, { key: "k", ifExists: "signal", delay: 9 });
  for (const [code, call] of [
    ["signal_ignores_delay", signal],
    ["signal_ignores_delay", signal],
    ["value_changes", () => queue.send([NaN])],
    ["shared_key", () => queue.sendMany([{ data: 1 }, { data: 2 }], { key: "k" })],
    ["two_handlers", async () => new Worker().add(queue, nothing).add(queue, String)],
    ["ignored_argument", () => queue.job("id").cancel({ forse: true })],
  ]) {
    const error = await failure((async () => await call())());
    expect(error).toBeInstanceOf(InvalidError);
    expect(error.message).toMatch(new RegExp(`\\[${code} at .*strict.test.mjs:\\d+\\]$`));
  }
  expect((await queue.details()).messageCount).toBe(0);
  vi.stubEnv("FASTQUEUE_SILENCE", "shared_key, signal_ignores_delay");
  await signal();
  expect(console.warn).not.toHaveBeenCalled();
});

test.for([
  ["value_changes", () => NaN],
  ["result_dropped", () => 1n],
  ["schema_changes_value", (job) => job.send(cents, 1)],
  ["schema_changes_value", (job) => job.call("c", cents, 1)],
  ["step_value_changes", (job) => job.step("s", () => new URL("file:///a"))],
])("%s fails only the attempt, without a rollback", async ([code, handler], { expect }) => {
  const declared = new App("a").job("b", async (job) => {
    await job.step("charge", nothing, undo);
    return handler(job);
  });
  const { state, error } = await run(declared);
  expect([state, error.code]).toEqual(["retry", code]);
  expect(error.message).toContain("strict.test.mjs");
});

test("a mistake inside a step uses none of its tries, and one in its value does not repeat it", async ({ expect }) => {
  const queue = await newQueue();
  for (const send of [(job) => job.send(cents, 1), () => queue.send(NaN)]) {
    const ending = await deliver((job) => job.step("s", () => send(job), undo), { Rollbacks: true });
    expect([ending.Dead, ending.writes.at(-1).Try.Count]).toEqual([undefined, 0]);
  }
  const ending = await deliver((job) => job.step("s", () => /a/));
  expect(ending).toMatchObject({ Error: expect.stringMatching(/^value_changes/), writes: [{ Step: { Name: "s" } }] });
});

test("a correct last attempt passes", async ({ expect }) => {
  const handler = (job) => job.step("s", () => new Date(), { attempts: 3, result: z.coerce.date() });
  expect((await run(handler, 1, { lastAttempt: true })).state).toBe("done");
});

test("a hot reload replaces a declaration, also with a new target of onDead", async ({ expect }) => {
  vi.stubEnv("NODE_ENV", "development");
  const app = newApp();
  app.job("mail", () => "old");
  const sent = await app.job("mail", { onDead: app.job("report", nothing) }, () => "new").send();
  await app.work({ untilEmpty: true });
  expect(await sent.result()).toBe("new");
  expect(app.log).toContain("[declared_twice at");
});

test("a job that a running worker misses is a mistake", async (t) => {
  const app = newApp();
  app.job("early", nothing);
  await working(t, app, { only: ["early"] });
  app.job("other", nothing);
  const stop = await working(t, app);
  app.remote("remote");
  t.expect(() => app.job("late", nothing)).toThrow("declared_late");
  await stop();
  app.job("late", nothing);
});

test("so is a lifespan that cannot reach child processes", async ({ expect }) => {
  const app = new App("a", { client: newApp().client, lifespan: nothing });
  app.job("b", new URL("./modules/app-job.mjs", import.meta.url));
  await expect(app.work()).rejects.toThrow("entry_not_imported");
});

test("middleware must not swallow a RetryAfter that would run the job again", async ({ expect }) => {
  const busy = () => Promise.reject(new RetryAfter(9, "busy"));
  const swallow = (_, next) => next().catch(nothing);
  const end = async (handler, middleware, lastAttempt = false) => {
    const { state, error } = await run(handler, 1, { middleware, lastAttempt });
    return error?.code ?? state;
  };
  expect(await end(busy, swallow)).toBe("swallowed_retry");
  expect(await end(busy, swallow, true)).toBe("done");
  expect(await end(() => Promise.reject(new Error("obsolete")), swallow)).toBe("done");
  expect(await end((job) => job.step("ask", busy), swallow)).toBe("retry");
  expect(await end(busy, (_, next) => next().catch((error) => error))).toBe("retry");
  expect(await end(vi.fn().mockImplementationOnce(busy), (_, next) => next().catch(next))).toBe("done");
});

test("a pause for a batch with several groups only warns", async (t) => {
  const app = newApp();
  const type = app.batch("b", { size: 2, wait: 60 }, () => new RetryAfter(600, { pause: "group" }));
  const jobs = await type.sendMany(["a", "b"].map((group) => ({ data: 1, group })));
  await working(t, app, {}, "[pause_mixed_groups");
  await until(async () => (await type.queue.details()).delayed === 2);
  for (const job of jobs) t.expect((await job.status()).errors).toEqual([]);
});

test("TypeORM can have a transaction that its objects do not show, so the outbox only warns", async ({ expect }) => {
  const manager = { "@instanceof": Symbol.for("EntityManager"), queryRunner: { isTransactionActive: false } };
  const query = vi.fn();
  const order = new App("a").remote("order");
  await order.sendToOutbox({ manager, query }, 1);
  expect(query).toHaveBeenCalledOnce();
  expect(console.warn).toHaveBeenCalledWith(expect.stringContaining("[outbox_without_transaction"));
  await expect(order.sendToOutbox({ executeQuery: query, isTransaction: false }, 1)).rejects.toThrow("[outbox_without_transaction");
});
