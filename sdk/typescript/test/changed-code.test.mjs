// A deploy that changes the code of a job which has records.

import { setTimeout as sleep } from "node:timers/promises";
import { test } from "vitest";
import { GiveUp, isFailure, RetryAfter, SignalTimeoutError } from "../dist/index.js";
import { run, timedOut } from "../dist/testing.js";
import { appWith, fail, nothing } from "./app-helpers.mjs";
import { deliver } from "./deliver.mjs";

const record = (Kind, Name, more) => ({ Kind, Name, Time: "2027-01-01T00:00:00Z", ...more });
const charged = record("step", "charge");
const stopped = record("stop", "pause", { Ends: "sleep" });
const Voided = "2026-12-31T00:00:00Z";
const pay = (job) => job.step("pay", nothing);
const only = (type) => (error) => (error instanceof type ? undefined : Promise.reject(error));

test.for([
  ["a renamed step", pay, [charged], 'step "pay" is new.*the step "charge"'],
  ["a caught error", (job) => pay(job).catch(fail(new GiveUp())), [charged, record("compensation", "charge")], "job.has.*loop"],
  ["a renamed step that has begun", pay, [record("compensation", "charge")], 'step "pay" is new.*the compensation "charge"'],
  ["a step before a begun commit", pay, [record("commit", "ship")], 'step "pay" is new.*the commit "ship"'],
  ["a wait", (job) => job.has("charge") && job.wait("w", 1), [charged], 'wait "w" is new'],
  ["a call", (job) => job.call("c", "q", 1), [charged], 'call "c" is new'],
  ["a restart", (job) => job.restart(1), [charged], "job.restart is new"],
  ["a step behind a removed timeout", pay, [record("timeout", "w")], 'the timeout "w"'],
  ["a step behind a removed stop", pay, [stopped], 'the stop "pause"'],
  ["a return that skips a stop", nothing, [stopped], "The handler returns"],
])("%s fails only the attempt", async ([, handler, Steps, text], { expect }) => {
  const { Error: error, ...others } = await deliver(handler, { Steps });
  expect(error).toMatch(new RegExp(`^code_changed: .*${text}`));
  expect(others).toEqual({ writes: [], log: "" });
});

test.for([
  ["only records that do not count", { Steps: [record("sleep", "w"), record("signal", "s"), record("step", "x", { Voided })] }],
  ["a record of another queue", { Steps: [record("step", "x", { SavedIn: "other" })] }],
  ["a dead letter", { Steps: [charged], attributes: { DeadLetterQueueSource: "other" } }],
  ["a void record of the step", { Steps: [record("step", "pay", { Voided }), charged] }],
  ["a try of the step", { Steps: [charged], Tries: [{ Name: "pay", Count: 1 }] }],
  ["only a compensation of the step", { Steps: [record("compensation", "pay")] }],
  ["a compensation of the step", { Steps: [record("compensation", "pay"), charged] }],
])("with %s, steps begin", async ([, fields], { expect }) => {
  const { writes } = await deliver((job) => pay(job).then(() => job.step("ship", nothing)), fields);
  expect(writes.flatMap(({ Step }) => Step?.Name ?? [])).toEqual(["pay", "ship"]);
});

test("an early return, and a wait whose timeout is void, are allowed", async ({ expect }) => {
  expect(await deliver(nothing, { Steps: [charged] })).toEqual({ writes: [], log: "" });
  const Steps = [record("timeout", "w", { Voided }), charged];
  expect((await deliver((job) => job.waitFor("w", 1), { Steps })).Wait.Name).toBe("w");
});

test("a redone wait may lead elsewhere, until a later record is saved", async ({ expect }) => {
  const review = (job) => job.waitFor("w", 1).then(() => pay(job));
  const redone = [record("timeout", "w", { Voided }), record("signal", "w")];
  const earlier = { ...charged, Time: Voided };
  expect((await deliver(review, { Steps: [...redone, earlier] })).writes).toHaveLength(1);
  expect((await deliver(review, { Steps: [...redone, charged] })).Error).toContain("code_changed");
});

test("a new step waits for a slow branch, and a later wait does not overtake it", async ({ expect }) => {
  const slow = (job) => sleep(50).then(() => Promise.all([job.step("charge", nothing), job.waitFor("answer", 9)]));
  const { writes, Wait } = await deliver((job) => Promise.all([pay(job), slow(job)]), { Steps: [charged] });
  expect([writes[0].Step.Name, Wait.Name]).toEqual(["pay", "answer"]);
});

test.for(["compensation", "commit"])("job.has sees a step that has only saved its %s", async (Kind, { expect }) => {
  const rename = (job) => job.step(job.has("charge") ? "charge" : "pay", nothing);
  expect((await deliver(rename, { Steps: [record(Kind, "charge")] })).writes[0].Step.Name).toBe("charge");
});

test("a paced branch gets time while it passes records", async ({ expect }) => {
  const pages = Array.from({ length: 8 }, (_, i) => `page-${i}`);
  const paced = async (job) => {
    for (const page of pages) await sleep(300).then(() => job.step(page, nothing));
  };
  const Steps = pages.map((page) => record("step", page));
  const { writes } = await deliver((job) => Promise.all([pay(job), paced(job)]), { Steps });
  expect(writes.map(({ Step }) => Step.Name)).toEqual(["pay"]);
});

const cleanUp = (body) => async (job) => {
  await job.step("reserve", nothing);
  await body(job).catch(async (error) => {
    if (!isFailure(error)) throw error;
    await job.step("release", nothing);
    await job.call("tell", "q", 1, { stoppable: false });
    await job.step("note", nothing);
  });
};
const patterns = {
  async poll(job) {
    for (let i = 0; !(await job.step(`check-${i}`, () => i === 3)); i++) await job.wait("pause", 60);
  },
  async parallel(job) {
    const branch = async (name, ms) => {
      for (const i of [1, 2]) await sleep(ms).then(() => job.step(name + i, nothing));
    };
    await Promise.all([branch("a", 0), branch("b", 7), branch("c", 3)]);
    await job.step("end", nothing);
  },
  async remind(job) {
    for (const subject of ["request", "reminder"]) {
      await job.step(subject, () => job.send("q", subject));
      await job.waitAny(["approve", "reject"], 1).catch(only(SignalTimeoutError));
    }
    await job.step("decide", nothing);
  },
  async restart(job) {
    await job.step("read", nothing);
    await job.callMany("none", "q", []);
    await job.call("tell", "q", 1);
    if (job.data < 2) await job.restart(job.data + 1);
  },
  stoppedWait: cleanUp((job) => job.wait("stop here", 1)),
  stoppedCall: cleanUp((job) => job.call("stop here", "q", 1)),
  timeout: cleanUp((job) => job.waitFor("never", 1)),
  failure: cleanUp((job) => job.step("issue", fail(new GiveUp()))),
};

test.for(Object.keys(patterns))("the pattern %s is never held", async (name, { expect }) => {
  const world = { signals: { approve: [timedOut, "ada"] }, children: { tell: [1] }, stop: { at: "stop here" } };
  expect(await run(patterns[name], 0, world)).toMatchObject({ state: "done", error: undefined });
});

/** Returns a function that declares a version of one job type. */
function versions() {
  const { name } = appWith();
  return (handler) => {
    const app = appWith({ maxAttempts: 1 }, name);
    return Object.assign(app, { order: app.job("order", handler) });
  };
}

test("a job with an early signal is held by a renamed step, and finishes after the revert", async ({ expect }) => {
  const version = versions();
  const effects = [];
  const code = (name) => async (job) => {
    await job.step(name, () => effects.push(name), { onRollback: [job.queue, 1] });
    await job.waitFor("packed", Infinity);
    await job.waitFor("early", Infinity);
    await job.step("ship", () => effects.push("ship"), { commit: true });
  };
  const old = version(code("charge"));
  const job = await old.order.send();
  await job.signal("early");
  await old.drain();
  await job.signal("packed");
  await version(code("pay")).drain();
  expect(await job.status()).toMatchObject({ reason: expect.stringMatching(/^code_changed: /), rollback: { state: "held" } });
  await job.retry();
  await old.drain();
  expect([effects, (await job.status()).state]).toEqual([["charge", "ship"], "done"]);
});

test("a job goes on after a call is redone behind its clean-up", async ({ expect }) => {
  const app = appWith({ maxAttempts: 1 });
  let isDown = true;
  const ship = app.job("ship", () => (isDown ? new GiveUp() : 1));
  const order = app.job("order", async (job) => {
    await job.call("ship", ship).catch((error) => (isFailure(error) ? job.step("refund", nothing).then(fail(error)) : fail(error)()));
    await job.step("mail", nothing);
  });
  const job = await order.send();
  await app.drain();
  isDown = false;
  await job.retry({ redo: ["ship"] });
  await app.drain();
  expect(await job.status()).toMatchObject({ state: "done" });
});

test("check replays a retrying job, and runs nothing new", async ({ expect }) => {
  const version = versions();
  let [heads, tails] = [0, 0];
  const code = (name) => async (job) => {
    heads++;
    await job.step(name, nothing);
    tails++;
    throw new RetryAfter(600);
  };
  const old = version(code("charge"));
  await old.order.send();
  await old.drain();
  expect(await old.check()).toBe("Waiting jobs checked: 0, failed: 0.");
  await expect(version(code("pay")).check()).rejects.toThrow('would fail with code_changed: step "pay" is new');
  expect([heads > 1, tails]).toEqual([true, 1]);
});

test("check accepts the guards with job.has", async ({ expect }) => {
  const version = versions();
  const approve = (job) => job.waitFor("approval", Infinity);
  const old = version((job) => pay(job).then(() => approve(job)));
  await old.order.send();
  await old.drain();
  const added = async (job) => {
    await pay(job);
    if (job.has("discount") || !job.has("approval")) await job.step("discount", nothing);
    await approve(job);
  };
  const skipsEndedWait = (job) => pay(job).then(() => job.has("approval") || approve(job));
  for (const code of [added, skipsEndedWait]) expect(await version(code).check()).toBe("Waiting jobs checked: 1, failed: 0.");
  await expect(version(approve).check()).rejects.toThrow("code_changed");
});

test("check finds a renamed step that ran beside a later one", async ({ expect }) => {
  const version = versions();
  const branches = (name) => async (job) => {
    await Promise.all([job.step("pack", nothing).then(() => job.step("label", nothing)), name && job.step(name, nothing)]);
    throw new RetryAfter(600);
  };
  const old = version(branches("charge"));
  await old.order.send();
  await old.drain();
  expect(await old.check()).toBe("Waiting jobs checked: 0, failed: 0.");
  expect(await version(branches("")).check()).toBe("Waiting jobs checked: 0, failed: 0.");
  await expect(version(branches("pay")).check()).rejects.toThrow('a parallel branch, the step "charge"');
});
