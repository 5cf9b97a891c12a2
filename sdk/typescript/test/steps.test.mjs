// systemtest/contract checks the rules of steps with a node. These tests have what is special to this library.

import { createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { test } from "vitest";
import { z } from "zod";
import { ChildFailedError, GiveUp, isFailure, NotFoundError, RetryAfter, StepFailedError } from "../dist/index.js";
import { run } from "../dist/testing.js";
import { client, failure, forward, listen, newClient, newQueue, request, startWorker, until } from "./helpers.mjs";

const namesOf = ({ steps }) => steps.map(({ kind, name, error }) => `${kind}:${name}${error ? "!" : ""}`).join(" ");
const jam = new Error("jam");
const fail = () => Promise.reject(jam);
const giveUp = () => Promise.reject(new GiveUp("sold_out"));

test("run skips waits, takes signals and children, and replays after each step", async ({ expect }) => {
  const printing = client.queue("printing", { text: true });
  const effects = [];
  const handler = async ({ step, wait, waitFor, callMany, send }) => {
    effects.push("outside");
    await step("charge", () => void effects.push("inside"));
    const votes = [await waitFor("vote", 60), await waitFor("vote", Infinity), await waitFor("vote", 60).catch(isFailure)];
    send("mails", "once");
    const labels = await callMany("labels", printing, [{ data: "a" }, { data: "b", priority: 2 }], { returnErrors: true, priority: 1 });
    await wait("delivery", new Date(Date.now() + 3_600_000));
    return [votes, labels[0], labels[1] instanceof ChildFailedError && labels[1].reason];
  };
  const done = await run(handler, 0, { signals: { vote: [1, { by: "ada" }] }, children: { labels: ["A", jam] } });
  expect(done.result).toEqual([[1, { by: "ada" }, true], "A", "dead: jam"]);
  expect(namesOf(done)).toBe("step:charge signal:vote signal:vote timeout:vote call:labels child:labels child:labels! sleep:delivery");
  expect(effects).toEqual(["outside", "inside", ...Array(6).fill("outside")]);
  expect(done.steps.at(-1).time - done.steps.at(-1).began).toBe(3_600_000);
  expect(done.followUps).toEqual([{ queue: "mails", data: "once" }]);
  expect(done.children).toEqual([
    { queue: "printing", data: "a", priority: 1 },
    { queue: "printing", data: "b", priority: 2 },
  ]);
  await expect(run(handler, 0, { signals: { vote: [1, 2] } })).rejects.toThrow('Call "labels" has 2 children');
  await expect(run(handler, 0, { signals: { vote: 1 } })).rejects.toThrow("an array for each name");
});

test("a step fails its attempt with its own error, and for good in the last one", async ({ expect }) => {
  const handler = (job) => job.step("ship", fail);
  expect(await run(handler, 0)).toMatchObject({ state: "retry", error: jam, steps: [] });
  expect(await run(handler, 0, { lastAttempt: true })).toMatchObject({ state: "dead", error: expect.any(StepFailedError) });
  const snooze = (job) => job.step("ship", () => Promise.reject(new RetryAfter(5)));
  expect(await run(snooze, 0, { lastAttempt: true })).toMatchObject({ state: "retry", steps: [] });
  const wrapped = (job) => job.step("ship", fail, { attempts: 1 }).catch((cause) => Promise.reject(new Error("outer", { cause })));
  expect((await run(wrapped, 0)).state).toBe("dead");
});

test("a final failure waits for the other steps, and runs again if one of them ends the run", async ({ expect }) => {
  const effects = [];
  const order = (charge) => async (job) => {
    const pay = () => job.step("charge", charge).then(() => job.step("bill", () => sleep(20)));
    const reserve = (name) => job.step(name, () => effects.push(name) && giveUp());
    await Promise.all([pay(), reserve("lamp"), reserve("chair")]).catch((error) => {
      if (!isFailure(error)) throw error;
      return job.call("refund", "q", 1);
    });
  };
  const [works, fails] = [() => sleep(20), () => sleep(20).then(fail)].map(order);
  const done = await run(works, 0, { children: { refund: [1] } });
  expect([done.state, effects]).toEqual(["done", ["lamp", "chair"]]);
  expect(namesOf(done)).toBe("step:charge step:bill step:lamp! step:chair! call:refund child:refund");
  expect(await run(fails, 0)).toMatchObject({ state: "retry", error: jam, steps: [] });
});

test("a final failure does not wait for a step that awaits it", async ({ expect }) => {
  const handler = async (job) => {
    const first = job.step("first", () => sleep(20).then(giveUp));
    const second = job.step("second", async () => {
      try {
        await first;
      } catch (error) {
        return error.name;
      }
    });
    return (await Promise.allSettled([first, second]))[1].value;
  };
  expect((await run(handler, 0)).result).toBe("StepFailedError");
});

test("a step that has used its attempts on time limits fails without running", async ({ expect }) => {
  const handler = (job) => job.step("ship", () => "ran", { attempts: 2 }).catch((error) => error.reason);
  for (const last of ["lease_expired", 'step "ship": time_limit: The job has reached its time limit.']) {
    expect((await run(handler, 0, { failures: ["jam", last] })).result).toBe(last);
    expect((await run(handler, 0, { failures: [last] })).result).toBe("ran");
    expect((await run(handler, 0, { failures: [last, "jam"] })).result).toBe("ran");
  }
});

test("a forgotten await makes the job dead, with a node and without", async (t) => {
  const twoSteps = async (job, i) => [await job.step(`a${i}`, () => sleep(20)), await job.step(`b${i}`, () => 1)];
  const mistakes = [
    (job) => void job.step("x", () => sleep(20)),
    (job) => void job.step("x", fail),
    (job) => job.step("x", giveUp) && job.step("next", () => 1),
    (job) => void job.waitFor("x", 60),
    (job) => void job.call("x", "q", 1),
    (job) => job.step("ship", giveUp).catch((error) => void (isFailure(error) && job.step("x", () => 1))),
    (job, x = job.step("x", () => 1)) => job.step("awaits-it-in-one-run", () => x),
    (job) => [1, 2].forEach((i) => void twoSteps(job, i)),
  ];
  const reason = /^invalid_step: \w+ "(x|b1)" was not awaited/;
  const queue = await newQueue();
  startWorker(t, queue, (job) => mistakes[job.data](job));
  for (const [i, mistake] of mistakes.entries()) {
    t.expect((await failure((await queue.send(i)).result())).reason, String(mistake)).toMatch(reason);
    const { state, error } = await run(mistake, 0);
    t.expect([state, error?.message], String(mistake)).toEqual(["dead", t.expect.stringMatching(reason)]);
  }
  const seen = [];
  await run(mistakes[0], 0, { middleware: (_job, next) => next().catch((error) => seen.push(error)) });
  t.expect(seen).toEqual([t.expect.any(GiveUp)]);
});

test("a race, and an await that an error has skipped, are not forgotten", async ({ expect }) => {
  const race = (job) => Promise.race([job.step("slow", () => sleep(20)), job.step("fast", () => 1)]);
  const skips = async (job) => {
    const [first, second] = [job.step("first", giveUp), job.step("second", () => 1)];
    await first.then(() => second).catch(() => {});
  };
  for (const handler of [race, skips]) expect(await run(handler, 0)).toMatchObject({ state: "done", steps: [{}, {}] });
});

test("a catch-all around a wait runs its step only after a timeout", async ({ expect }) => {
  const handler = (job) => job.waitFor("approval", 60).catch(() => job.step("refund", () => 1));
  expect(namesOf(await run(handler, 0, { signals: { approval: [1] } }))).toBe("signal:approval");
  expect(namesOf(await run(handler, 0))).toBe("timeout:approval step:refund");
});

test("calls in Promise.all run one after the other", async ({ expect }) => {
  const handler = (job) => Promise.all([job.call("a", "q", 1), job.call("b", "q", 2)]);
  expect((await run(handler, 0, { children: { a: [3], b: [4] } })).result).toEqual([3, 4]);
});

test("a schema converts a value in every run, and bad input makes the job dead", async ({ expect }) => {
  const handler = async (job) => (await job.step("now", () => new Date(7), { result: z.coerce.date() })).getTime();
  expect((await run(handler, 0)).result).toBe(7);
  const typed = client.queue("typed", { payload: z.number() });
  for (const [mistake, text] of [
    [(job) => job.step("x", () => "text", { result: z.number() }), "does not match its schema"],
    [(job) => job.step("x", Promise.resolve(1)), "needs a function"],
    [(job) => job.step("x", () => 1, { attempt: 3 }), "no option attempt"],
    [(job) => job.wait("x", "1h"), "The delay must be a Date or a number of seconds"],
    [(job) => job.waitFor("x"), "The timeout must be Infinity or a number of seconds up to 315360000, but is undefined"],
    [(job) => job.waitFor("x", 1, { result: z.number() }), "does not match its schema"],
    [(job) => job.call("x", typed, "text"), "does not match its schema"],
    [(job) => job.call("x", "q", 1, { key: "k" }), "no key"],
    [(job) => job.callMany("x", "q", [1, 2]), "the field data"],
  ]) {
    const { state, error } = await run((job) => mistake(job).catch(() => {}), 0, { signals: { x: ["text"] } });
    expect([state, error], String(mistake)).toEqual(["dead", expect.any(GiveUp)]);
    expect(error.message).toMatch(new RegExp(`^invalid_step: \\w+ "x": .*${text}`));
  }
});

test("a redo voids a signal that does not fit, and a retry keeps it", async (t) => {
  const queue = await newQueue();
  let schema = z.number();
  startWorker(t, queue, async (job) => {
    const votes = [await job.waitFor("vote", 600, { result: schema }), await job.waitFor("vote", 600, { result: schema })];
    await job.step("count", () => votes);
    await job.waitFor("close", 600);
  });
  const job = await queue.send(0);
  const diesAndIsRetried = async (fields) => {
    t.expect((await failure(job.result())).reason).toMatch(/^invalid_step: wait "vote"/);
    await request("POST", `/queue/${queue.name}`, { Action: "ReturnMessage", MessageId: job.id, ...fields });
    return (await job.status()).steps.filter((entry) => entry.voided).map((entry) => entry.value);
  };
  for (const vote of [1, "two", 3]) await job.signal("vote", vote);
  t.expect(await diesAndIsRetried()).toEqual([]);
  t.expect(await diesAndIsRetried({ Redo: ["vote"] })).toEqual(["two"]);
  const { steps } = await until(() => job.status().then((status) => status.waiting?.name === "close" && status));
  t.expect(steps.at(-1).value).toEqual([1, 3]);
  schema = z.string();
  await job.signal("close");
  t.expect(await diesAndIsRetried()).toEqual(["two"]);
});

test("middleware sees no error for a wait, and the step's own for a failed attempt, which it cannot undo", async ({ expect }) => {
  const seen = [];
  const middleware = (_job, next) => next().catch((error) => seen.push(error));
  const done = await run((job) => job.wait("nap", 1).then(() => job.step("ship", fail)), 0, { middleware });
  expect([done.state, seen]).toEqual(["retry", [jam]]);
});

test("a producer signals a job once, and sees its entries, its wait and its parent", async (t) => {
  const [orders, printing] = [await newQueue(), await newQueue()];
  const handler = async (job) => [await job.waitFor("approval", 600), await job.call("label", printing, 1)];
  const { logs } = startWorker(t, orders, handler);
  const order = await orders.send(0, { key: "order-17" });
  const waits = (name) => until(() => order.status().then((status) => status.waiting?.name === name && status));
  t.expect((await waits("approval")).waiting).toEqual({ kind: "signal", name: "approval", until: t.expect.any(Date) });
  t.expect((await orders.details()).waiting).toBe(1);

  let responses = 0;
  const url = await listen(t, createServer(forward(() => ++responses === 1)));
  await newClient({ url }).queue(orders.name).job({ key: "order-17", ended: true }).signal("approval", { by: "ada" });
  const { waiting, steps } = await waits("label");
  t.expect([responses, waiting]).toEqual([2, { kind: "call", name: "label", children: 1, open: 1 }]);
  t.expect(steps).toMatchObject([{ kind: "signal", value: { by: "ada" } }, { kind: "call" }]);
  t.expect((await printing.job(steps[1].children[0]).status()).parent).toEqual({ queue: orders.name, id: order.id, index: 0 });

  startWorker(t, printing, () => "printed");
  t.expect([await order.result(), logs]).toEqual([[{ by: "ada" }, "printed"], []]);
  t.expect(await failure(order.signal("approval"))).toBeInstanceOf(NotFoundError);
});

test("a signal with an idempotency key is stored once", async ({ expect }) => {
  const job = await (await newQueue()).send(1);
  const longest = "я".repeat(64);
  for (const idempotencyKey of [longest, longest, "bob"]) await job.signal("vote", "yes", { idempotencyKey });
  expect(namesOf(await job.status())).toBe("signal:vote signal:vote");
  expect((await failure(job.signal("vote", "no", { idempotencyKey: "bob" }))).code).toBe("idempotency_key_reused");
  for (const options of [{ key: "a" }, ...["", " a", "a\r\nb: c", `${longest}a`, 17].map((idempotencyKey) => ({ idempotencyKey }))]) {
    await expect(job.signal("vote", "yes", options)).rejects.toThrow("idempotencyKey");
  }
});
