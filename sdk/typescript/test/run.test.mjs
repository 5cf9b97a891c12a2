import { setTimeout as sleep } from "node:timers/promises";
import { test } from "vitest";
import { z } from "zod";
import { Client, GiveUp } from "../dist/index.js";
import { run } from "../dist/testing.js";

const client = new Client();

test("run returns what a handler has done, with the values that a cluster would give", async ({ expect }) => {
  const handler = (job) => {
    job.progress("half");
    job.send("mails", { at: new Date(0) }, { delay: 5 });
    job.send(client.queue("lines", { text: true }), "1");
    return [typeof job.data, job.attempt, job.failures[0].error, new Date(0)];
  };
  const epoch = new Date(0).toJSON();
  expect(await run(handler, new Date(), { failures: ["earlier"] })).toEqual({
    state: "done",
    result: ["object", 2, "earlier", epoch],
    error: undefined,
    progress: ["half"],
    followUps: [
      { queue: "mails", data: { at: new Date(0) }, delay: 5 },
      { queue: "lines", data: "1" },
    ],
    steps: [],
    children: [],
  });
});

test("run returns the error of a handler, and no follow-up jobs", async ({ expect }) => {
  const error = new Error("failed");
  const handler = (job) => {
    job.send("mails", 1);
    throw error;
  };
  expect(await run(handler, 1)).toMatchObject({ state: "retry", error, followUps: [] });
  expect(await run(handler, 1, { lastAttempt: true })).toMatchObject({ state: "dead", error });
  expect((await run((job) => job.signal.throwIfAborted(), 1, { signal: AbortSignal.abort() })).error.code).toBe("lease_lost");
});

test("run applies the schemas of a queue", async ({ expect }) => {
  const queue = client.queue("numbers", { payload: z.number(), result: z.number() });
  await expect(run(() => 1, "text", { queue })).rejects.toThrow("invalid_payload");
  expect(await run(() => "text", 1, { queue })).toMatchObject({ state: "dead", error: expect.any(GiveUp) });
});

test("middleware can skip a handler and replace its error, but cannot lose its result", async ({ expect }) => {
  expect((await run(async () => 1, 0, { middleware: (_job, next) => void next() })).result).toBe(1);
  expect((await run(() => 1, 0, { middleware: () => 2 })).result).toBe(2);
  const middleware = (_job, next) => next().catch((error) => Promise.reject(new GiveUp(error)));
  expect((await run(() => Promise.reject("failed"), 0, { middleware })).state).toBe("dead");
});

test("a returned verdict does not finish the job", async ({ expect }) => {
  expect((await run(() => new GiveUp("no"), 0)).state).toBe("dead");
});

test("only the last run of a handler that middleware repeats sends follow-up jobs", async ({ expect }) => {
  let runs = 0;
  async function middleware(job, next) {
    job.send("mails", "own");
    await next();
    await next();
  }
  const { followUps } = await run((job) => job.send("mails", ++runs), 0, { middleware });
  expect(followUps.map((sent) => sent.data)).toEqual(["own", 2]);
});

test("a job is done if middleware catches its error, but not if it forgets to await it", async ({ expect }) => {
  const handler = (job) => {
    job.send("mails", 1);
    throw new GiveUp();
  };
  async function catches(_job, next) {
    try {
      return await next();
    } catch {
      return "fallback";
    }
  }
  expect(await run(handler, 0, { middleware: catches })).toMatchObject({ state: "done", result: "fallback", followUps: [{ data: 1 }] });
  expect((await run(handler, 0, { middleware: (_job, next) => next().catch(() => {}) })).state).toBe("done");
  const late = async (job) => handler(await sleep(20, job));
  for (const [job, middleware] of [
    [handler, (_job, next) => next().finally(() => {})],
    [handler, (_job, next) => void next()],
    [handler, (_job, next) => next() && sleep(5)],
    [late, (_job, next) => Promise.race([next(), "early"])],
  ]) {
    expect((await run(job, 0, { middleware })).state, String(middleware)).toBe("dead");
  }
});
