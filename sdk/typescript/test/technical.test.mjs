// Which failures roll a job back.

import { setTimeout as sleep } from "node:timers/promises";
import { test } from "vitest";
import { GiveUp, isFailure, StoppedError } from "../dist/index.js";
import { run, timedOut } from "../dist/testing.js";
import { appWith, fail, nothing } from "./app-helpers.mjs";
import { deliver } from "./deliver.mjs";

const outage = new Error("503");
const usedUp = (job) => job.step("b", fail(outage), { attempts: 1 });
const call = (job) => job.callMany("c", "q", [{ data: 1 }, { data: 2 }], { timeout: 9 });
const giveUpAfter = (error) => Promise.reject(isFailure(error) ? new GiveUp(error) : error);

/** The failure of b waits for its sibling, whose run a wait ends. So only the next run saves that failure. */
const besideWait = (error) => (job) =>
  Promise.all([job.step("b", fail(error), { attempts: 1 }), job.step("slow", () => sleep(20)), job.wait("w", 0)]);

test.for([
  ["a step without attempts left", usedUp, false],
  ["a step's timeout", (job) => job.step("b", () => sleep(9000, 0, { signal: job.signal }), { attempts: 1, timeout: 0.01 }), false],
  ["a step that gives up", (job) => job.step("b", fail(new GiveUp())), true],
  ["a failure that is saved later", besideWait(outage), false],
  ["a GiveUp that is saved later", besideWait(new GiveUp()), true],
  ["the handler's GiveUp", fail(new GiveUp()), true],
  ["a GiveUp after a technical failure", (job) => usedUp(job).catch(giveUpAfter), true],
  ["a wait's timeout", (job) => job.waitFor("w", 1), true],
  ["a child without attempts left", call, false, [1, outage]],
  ["a second child that gives up", call, true, [outage, new GiveUp()]],
  ["a call's timeout", call, true, [outage, timedOut]],
])("after %s, the job rolls back: $2", async ([, rest, rollsBack, results = []], { expect }) => {
  const handler = async (job) => {
    await job.step("a", nothing, { onRollback: ["undo", 1] });
    await rest(job);
  };
  const now = await run(handler, 1, { children: { c: results } });
  expect(now.state).toBe("dead");
  expect(now[rollsBack ? "compensations" : "heldCompensations"]).toHaveLength(1);
});

test("a technical failure is marked for the cluster", async ({ expect }) => {
  const marked = await deliver(usedUp);
  expect([marked.Technical, marked.writes.at(-1).Step.Technical]).toEqual([true, true]);
  expect(await deliver(nothing, { Body: "{" })).toMatchObject({ Dead: true, Technical: true });
});

test("a cluster holds the order after a technical failure of a step or child", async ({ expect }) => {
  const app = appWith({ maxAttempts: 1 });
  const failures = {
    outage: fail(outage),
    giveUp: fail(new GiveUp()),
    invalid: (job) => job.step("", nothing),
    rejected: (job) => job.send(undo, 1, { delay: 315_360_000 }),
  };
  const undo = app.job("undo", nothing);
  const child = app.job("child", (job) => failures[job.data](job));
  const order = app.job("order", async (job) => {
    await job.step("a", nothing, { onRollback: [undo, 1] });
    await (job.data === "step" ? usedUp(job) : job.call("c", child, job.data));
  });
  const jobs = await order.sendMany(["step", ...Object.keys(failures)].map((data) => ({ data })));
  await app.drain();
  const states = await Promise.all(jobs.map(async (job) => (await job.status()).rollback.state));
  expect(states).toEqual(["held", "held", "rolled_back", "held", "held"]);
});

test("a test run delivers a stop after a declined commit", async ({ expect }) => {
  const handler = async (job) => {
    await job.step("charge", fail(new GiveUp()), { commit: true }).catch((error) => isFailure(error) || Promise.reject(error));
    return job.wait("dunning", 9).catch((error) => (error instanceof StoppedError ? "cleaned up" : Promise.reject(error)));
  };
  expect((await run(handler, 1, { stop: { at: "dunning" } })).result).toBe("cleaned up");
});
