// The guard against changed code holds a new step until the replay has caught up. It must fail no job whose code is unchanged.

import { setTimeout as sleep } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { GiveUp, RetryAfter } from "../dist/index.js";
import { run } from "../dist/testing.js";
import { appWith, fail, nothing } from "./app-helpers.mjs";
import { deliver } from "./deliver.mjs";
import { newQueue, startWorker, until } from "./helpers.mjs";

const record = (Name, ReplayMs) => ({ Kind: "step", Name, Time: "2027-01-01T00:00:00Z", ReplayMs });
const hour = 3_600_000;
const namesOf = (writes) => writes.map(({ Step }) => Step.Name);
const later = (job, ms, name) => sleep(ms).then(() => job.step(name, nothing));

/** Returns a step's function that fails once, after the other branch has saved its step. */
function failsOnce(effects, name) {
  return async () => {
    if (effects.includes(`${name} failed`)) return void effects.push(name);
    await until(() => effects.includes("saved"));
    effects.push(`${name} failed`);
    throw new Error("smtp");
  };
}

async function pauseThenSave(job, effects, name) {
  await sleep(3000);
  await job.step(name, () => void effects.push(name));
  effects.push("saved");
}

/** The first run asks for its wait after the slow step, and each replay asks for it at once. */
async function waitBesideSlowBranch(job) {
  const isReplay = job.has("slow");
  const slow = later(job, 3000, "slow");
  await Promise.all([slow, Promise.resolve(isReplay || slow).then(() => job.wait("night", 600))]);
}

test("a branch that pauses outside a step holds no job, in check and in a worker", async ({ expect }) => {
  const [app, effects] = [appWith({ retryDelay: 600 }), []];
  const order = app.job("order", (job) => Promise.all([job.step("mail", failsOnce(effects, "mail")), pauseThenSave(job, effects, "slow")]));
  const job = await order.send();
  await app.drain();
  expect(await app.check()).toBe("Waiting jobs checked: 0, failed: 0.");
  await job.retry();
  await app.drain();
  expect(await job.status()).toMatchObject({ state: "done", errors: [expect.stringContaining("smtp")] });
  expect(effects.filter((one) => one !== "saved")).toEqual(["slow", "mail failed", "mail"]);
});

test("a step that loses a race holds no job, and is tried again", async ({ expect }) => {
  const [app, effects] = [appWith({ retryDelay: 0, maxAttempts: 2 }), []];
  const quote = app.job("quote", async (job) => {
    await Promise.race([job.step("live", failsOnce(effects, "live")), sleep(3000)]);
    await job.step("fallback", () => void effects.push("fallback"));
    effects.push("saved");
    await job.wait("night", 0);
  });
  const job = await quote.send();
  await app.drain();
  expect(await job.status()).toMatchObject({ state: "done", errors: [expect.stringContaining("smtp")] });
  expect(effects.filter((one) => one !== "saved")).toEqual(["fallback", "live failed", "live"]);
});

test("check waits for the slow branch of a waiting job", async ({ expect }) => {
  const app = appWith();
  await app.job("order", waitBesideSlowBranch).send();
  await app.drain();
  expect(await app.check()).toBe("Waiting jobs checked: 1, failed: 0.");
});

test("a renamed step never runs, although another branch passes its records", async ({ expect }) => {
  const effects = [];
  const { name } = appWith();
  const version = (step) => {
    const app = appWith({ maxAttempts: 1 }, name);
    const order = app.job("order", async (job) => {
      await Promise.all([later(job, 200, "reserve"), sleep(1100).then(() => job.step(step, () => void effects.push(step)))]);
      await job.waitFor("packed", Infinity);
    });
    return Object.assign(app, { order });
  };
  const [old, renamed] = [version("charge"), version("pay")];
  const job = await old.order.send();
  await old.drain();
  await expect(renamed.check()).rejects.toThrow('the unsaved step "pay"');
  await job.signal("packed");
  await renamed.drain();
  expect([effects, (await job.status()).reason]).toEqual([["charge"], expect.stringMatching(/^code_changed: step "pay".*sort/)]);
});

test("a step, a try with options, a wait and a call say when the handler has asked for them, from one second", async ({ expect }) => {
  const isLate = expect.toSatisfy((ms) => Number.isInteger(ms) && ms >= 1000);
  const late = (next) => deliver((job) => sleep(1050).then(() => next(job)));
  const [early, step, wait, call] = await Promise.all([
    deliver((job) => job.step("slow", () => sleep(1050))),
    late((job) => job.step("s", nothing, { commit: true })),
    late((job) => job.waitFor("w", 1)),
    late((job) => job.call("c", "q", 1)),
  ]);
  expect(JSON.stringify(early.writes)).toBe('[{"Step":{"Name":"slow"}}]');
  expect(step.writes).toMatchObject([{ Try: { ReplayMs: isLate } }, { Step: { ReplayMs: isLate } }]);
  expect([wait.Wait.ReplayMs, call.Wait.ReplayMs]).toEqual([isLate, isLate]);
});

test("a record without a time gets two more seconds in each attempt", async ({ expect }) => {
  const handler = (job) => Promise.all([job.step("mail", nothing), later(job, 3000, "slow")]);
  const attempt = (number) => deliver(handler, { Steps: [record("slow")], attributes: { ApproximateReceiveCount: String(number) } });
  const [first, third] = await Promise.all([attempt(1), attempt(3)]);
  expect(first).toMatchObject({ Error: expect.stringMatching(/^code_changed/), writes: [] });
  expect([third.Error, namesOf(third.writes)]).toEqual([undefined, ["mail"]]);
});

test("a renamed step is held for two seconds and twice the time of the newest record", async ({ expect }) => {
  const began = performance.now();
  const ending = await deliver((job) => job.step("pay", nothing), { Steps: [record("charge", 1000)] });
  expect(ending).toMatchObject({ Error: expect.stringMatching(/^code_changed/), writes: [] });
  expect(performance.now() - began).toBeGreaterThanOrEqual(4000);
});

test.for([
  ["an error", fail(new Error("database")), { Error: expect.stringMatching(/^database/) }],
  ["a snooze", fail(new RetryAfter(9)), { DelaySeconds: 9 }],
  ["a failed step", (job) => job.step("tried", fail("jam")), { Error: 'step "tried": jam' }],
  ["a return before the newest record", nothing, { Error: expect.stringMatching(/^code_changed/) }],
  ["a GiveUp before the newest record", fail(new GiveUp()), { Error: expect.stringMatching(/^code_changed/) }],
])("%s ends the hold at once, and the held step does not run", async ([, other, ending], { expect }) => {
  const pay = vi.fn();
  const fields = { Steps: [record("charge", hour)], Tries: [{ Name: "tried", Count: 1 }] };
  const { Error: error, DelaySeconds, Dead } = await deliver((job) => Promise.race([job.step("pay", pay), other(job)]), fields);
  expect({ Error: error, DelaySeconds, Dead }).toEqual(ending);
  expect(pay).not.toHaveBeenCalled();
});

test("the time limit ends a hold, and the error names the changed code", async (t) => {
  const queue = await newQueue({ maxAttempts: 1 });
  const job = await queue.send(1);
  const old = startWorker(t, queue, (job) => later(job, 4000, "charge").then(() => job.waitFor("packed", Infinity)));
  await until(async () => (await job.status()).waiting);
  await old.stop();
  await job.signal("packed");
  startWorker(t, queue, (job) => job.step("pay", nothing), { timeLimit: 0.5 });
  await t.expect(job.result()).rejects.toThrow(/time_limit.*code_changed: step "pay"/s);
});

test("a test run holds no slow branch", async ({ expect }) => {
  expect(await run(waitBesideSlowBranch, 0)).toMatchObject({ state: "done", error: undefined });
});
