// Programs that are put right, or refused before their effect. These tests change the environment, so they run in turn.

import { afterEach, vi } from "vitest";
import { App, RetryAfter } from "../dist/index.js";
import { run } from "../dist/testing.js";
import { newApp, nothing, working } from "./app-helpers.mjs";
import { newQueue, until } from "./helpers.mjs";
import { sequential as test } from "./sequential.mjs";

afterEach(() => void vi.unstubAllEnvs());

test("a misspelled option of cancel is refused", async ({ expect }) => {
  const queue = await newQueue();
  const job = await queue.send(1);
  await expect(job.cancel({ forse: true })).rejects.toThrow("no option forse");
  expect(await job.cancel(new Event("abort"))).toBe(true);
});

test("a hot reload replaces a declaration, also with a new target of onDead", async ({ expect }) => {
  vi.stubEnv("NODE_ENV", "development");
  const app = newApp();
  app.job("mail", () => "old");
  const sent = await app.job("mail", { onDead: app.job("report", nothing) }, () => "new").send();
  await app.work({ untilEmpty: true });
  expect(await sent.result()).toBe("new");
});

test("a running worker adds job types that get their handlers later, within its concurrency", async (t) => {
  const app = newApp();
  let release;
  const early = app.job("early", () => new Promise((resolve) => (release = resolve)));
  const stop = await working(t, app, { concurrency: 1 });
  await early.send();
  await until(() => release);
  const defined = app.define("defined");
  let isReleased = false;
  const jobs = [await app.job("late", () => isReleased).send(), await defined.send()];
  defined.handle(() => isReleased);
  await until(() => app.log.includes(`working on ${defined.name}`));
  await defined.queue.details();
  isReleased = true;
  release();
  for (const job of jobs) t.expect(await job.result()).toBe(true);
  await stop();
});

test("a worker with the option only adds none, and a wrong late job type ends its worker", async (t) => {
  const app = newApp();
  app.job("early", nothing);
  const middleware = (_, next) => next();
  const stop = await working(t, app, { only: ["early"], middleware });
  const ended = app.work({ middleware });
  app.batch("late", { size: 2 }, nothing);
  await t.expect(ended).rejects.toThrow("cannot wrap a batch");
  await stop();
});

test("a lifespan that cannot reach child processes is logged", async (t) => {
  const logs = [];
  const app = new App(newApp().name, { client: newApp().client, lifespan: nothing });
  app.job("b", new URL("./modules/app-job.mjs", import.meta.url));
  await app.work({ logger: { warn: (text) => logs.push(text) }, signal: AbortSignal.abort() });
  t.expect(logs).toEqual([t.expect.stringContaining("skip the lifespan")]);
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

test("the outbox refuses a database without a transaction, and accepts what it cannot judge", async ({ expect }) => {
  const order = new App("a").remote("order");
  const insert = vi.fn();
  const raw = { sql: (parts, ...values) => ({ affectedCount: () => ({ build: () => ({ sql: parts.join("?"), values }) }) }) };
  const prisma8 = { raw, query: nothing, execute: insert };
  const pools = [
    { executeQuery: insert, isTransaction: false },
    { $executeRawUnsafe: insert, $connect: nothing },
    { ...prisma8, runtime: nothing },
    { query: insert, readyForQuery: true, getTransactionStatus: () => "I" },
    { query: insert, createQueryRunner: nothing, manager: {} },
  ];
  for (const db of pools) await expect(order.sendToOutbox(db, 1)).rejects.toThrow("got no transaction");
  expect(insert).not.toHaveBeenCalled();
  await order.sendToOutbox({ manager: { "@instanceof": Symbol.for("EntityManager") }, query: insert }, 1);
  expect(insert).toHaveBeenCalledOnce();
  await order.sendToOutbox(prisma8, 1, { priority: 2, table: "a$3" });
  const sql = expect.stringMatching(/"a\$3" .* VALUES \(\?, \?, NULL, \?, NULL, \?::text::jsonb\)$/);
  expect(insert).toHaveBeenLastCalledWith({ sql, values: ["a.order", "1", 2, expect.any(String)] });
});
