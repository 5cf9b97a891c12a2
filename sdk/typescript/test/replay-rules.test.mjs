// A workflow whose replay would go wrong is right, or is held before it has an effect.

import { setTimeout as sleep } from "node:timers/promises";
import { test } from "vitest";
import { App, GiveUp, isFailure } from "../dist/index.js";
import { run } from "../dist/testing.js";
import { deliver } from "./deliver.mjs";
import { newClient, newQueue } from "./helpers.mjs";

const nothing = () => {};
const decline = () => Promise.reject(new GiveUp("declined"));
const undo = { onRollback: ["refunds", 1] };
const charged = { Kind: "step", Name: "charge" };
const approval = { Kind: "signal", Name: "approval", Awaited: true };
const tried = { Name: "charge", Count: 1 };
const held = (expect) => ({ Error: expect.stringMatching(/^code_changed/), writes: [] });
const saved = ({ writes }) => writes.flatMap(({ Step }) => Step?.Name ?? []);

test("a renamed wait is held, but a skipped one holds no step or sleep", async ({ expect }) => {
  const after = (handler, signal = approval) => deliver(handler, { Steps: [signal] });
  expect(await after((job) => job.waitFor("sign-off", 60))).toMatchObject(held(expect));
  expect(saved(await after((job) => job.step("ship", nothing)))).toEqual(["ship"]);
  expect((await after((job) => job.wait("nap", 1))).Wait.Name).toBe("nap");
  expect((await after((job) => job.waitFor("other", 1), { ...approval, Awaited: undefined })).Wait.Name).toBe("other");
  const slow = (job) => sleep(20).then(() => job.waitFor("approval", 60));
  expect((await after((job) => Promise.all([job.waitFor("payment", 60), slow(job)]))).Wait.Name).toBe("payment");
});

test("a new step hides no renamed wait from a job that can roll back", async ({ expect }) => {
  const refund = { Kind: "compensation", Name: "charge", Queue: "refunds" };
  const handler = (commit) => async (job) => {
    await job.step("charge", nothing);
    await job.step("screen", nothing, { commit });
    await job.waitFor("sign-off", 60);
  };
  expect((await deliver(handler(false), { Steps: [refund, charged, approval] })).Error).toMatch(/^code_changed/);
  expect((await deliver(handler(true), { Steps: [refund, charged, approval] })).Wait.Name).toBe("sign-off");
  expect((await deliver(handler(false), { Steps: [charged, approval] })).Wait.Name).toBe("sign-off");
});

test("check finds the renamed wait of a job that has got its signal", async ({ expect }) => {
  const [client, shipped] = [newClient(), []];
  const name = `shop-${Date.now()}`;
  const deploy = (wait) => {
    const app = new App(name, { client });
    return [app, app.job("order", async (job) => void shipped.push(await job.waitFor(wait, 60)))];
  };
  const [app, order] = deploy("approval");
  const sent = await order.send();
  await app.work({ untilEmpty: true });
  await sent.signal("approval", "ada");
  await app.check();
  await expect(deploy("sign-off")[0].check()).rejects.toThrow(/code_changed.*the signal "approval"/);
  expect(shipped).toEqual([]);
});

test.for([
  [undefined, 2],
  ["charge", undefined],
  ["new", undefined],
])("a wait reports the signal that was read last, with the step %s after it", async ([step, read], { expect }) => {
  const handler = async (job) => {
    if (step !== "charge") await job.step("charge", nothing);
    await job.waitFor("approval", 60);
    if (step) await job.step(step, nothing);
    await job.wait("nap", 1);
  };
  expect((await deliver(handler, { Steps: [charged, { Kind: "signal", Name: "approval" }] })).Wait.Read).toBe(read);
});

test("a renamed step with a counted try is held, unless unchanged code can skip that try", async ({ expect }) => {
  const pay = (job) => job.step("pay", nothing, { attempts: 2 });
  expect(await deliver(pay, { Tries: [tried] })).toMatchObject(held(expect));
  const guarded = (job) => job.step(job.has("charge") ? "charge" : "pay", nothing, { attempts: 2 });
  expect(saved(await deliver(guarded, { Tries: [tried] }))).toEqual(["charge"]);
  expect(saved(await deliver(pay, { Tries: [{ ...tried, Cancelled: true }] }))).toEqual(["pay"]);
  const fallback = (job) => job.waitFor("approval", 1).catch(() => pay(job));
  expect(saved(await deliver(fallback, { Tries: [tried], Steps: [{ Kind: "timeout", Name: "approval" }] }))).toEqual(["pay"]);
});

test("a wait for a signal refuses unsent follow-up jobs", async ({ expect }) => {
  const afterSend = (wait, ...Steps) => deliver((job) => job.send("mails", 1) ?? wait(job), { Steps });
  const approve = (job) => job.waitFor("approval", 60);
  const refused = await afterSend(approve, { Kind: "compensation", Name: "charge" });
  expect([refused.Dead, refused.RollBack, refused.Error]).toEqual([true, undefined, expect.stringMatching(/^invalid_step.*inside a step/)]);
  expect((await afterSend(approve, approval)).Send).toHaveLength(1);
  for (const wait of [(job) => job.wait("nap", 60), (job) => job.call("ship", "q", 1), (job) => job.waitFor("approval", 0)]) {
    expect((await afterSend(wait)).Wait).toBeDefined();
  }
});

test.for([
  ["timeout", (job) => job.waitFor("x", 0), {}],
  ["stop", (job) => job.wait("x", 1), { stop: { at: "x" } }],
  ["step", (job) => job.step("é".repeat(64), decline), {}],
  ["child", (job) => job.call("x", "q", 1), { children: { x: [new GiveUp("no")] } }],
])("a clean-up is sent if its %s ends the job", async ([, fail, options], { expect }) => {
  for (const [wrap, sent] of [
    [(error) => error, ["refunds"]],
    [(cause) => new Error("over", { cause }), ["refunds"]],
    [() => new GiveUp("over"), []],
  ]) {
    const handler = async (job) => {
      job.send("receipts", 1);
      await fail(job).catch((error) => {
        if (!isFailure(error)) throw error;
        job.send("refunds", 1);
        throw wrap(error);
      });
    };
    const { state, followUps } = await run(handler, 1, options);
    expect([state, followUps.map(({ queue }) => queue)]).toEqual(["dead", sent]);
  }
});

test("a retry neither repeats the clean-up nor ships", async ({ expect }) => {
  const [queue, refunds] = [await newQueue(), await newQueue()];
  let tries = 0;
  const handler = (job) => job.step("pack", () => ++tries && decline()).finally(() => job.send(refunds, 1));
  const sent = await queue.send(1);
  for (let i = 0; i < 2; i++) {
    await queue.work(handler, { untilEmpty: true });
    expect([(await sent.status()).state, (await refunds.details()).ready, tries]).toEqual(["dead", 1, 1]);
    await sent.retry();
  }
});

const stamped = (at) => [1, 2].map((id) => ({ to: { id }, at: at + id }));
const users = (first) => ["a1", "a2", "b1"].map(([language, plan], i) => ({ language, plan, id: first + i }));
const planned = (...ids) => ids.map((id) => ({ plan: 1, id }));

test.for([
  [["ada", "bob"], ["eve", "tom"], true],
  [["ada", "bob"], ["ada", "tom"], true],
  [["ada", "bob"], ["ada", "bob", "eve"], true],
  [["ada", "bob"], ["ada"], true],
  [["ada"], ["eve"], true],
  [planned(1, 2), planned(3, 4), true],
  [stamped(0), stamped(9), false],
  [users(1), users(4), true],
  [["ada", "bob"], ["bob", "ada"], false],
  [["ada", "bob"], [], false],
])("changed items get no results of others: %j, then %j", async ([first, later, isRefused], { expect }) => {
  for (const wrap of [(items) => items, (items) => items.values()]) {
    const handler = (job) => job.callMany("bills", "q", wrap((job.has("bills") ? later : first).map((data) => ({ data }))));
    const errorWith = async (result) => (await run(handler, 1, { children: { bills: first.map(() => result) } })).error;
    expect(/save the list in a step/.test(await errorWith("pdf"))).toBe(isRefused);
    expect(await errorWith(null)).toBeUndefined();
  }
});

test("a single call may change, and so may an item that a retry repeats", async ({ expect }) => {
  expect((await run((job) => job.call("bill", "q", Math.random()), 1, { children: { bill: ["pdf"] } })).result).toBe("pdf");
  const app = new App(`bills-${Date.now()}`, { client: newClient() });
  const items = [{ data: "ada" }, { data: "typo" }];
  const bill = app.job("bill", (job) => (job.data === "typo" ? decline() : job.data));
  const sent = await app.job("billing", (job) => job.callMany("bills", bill, items)).send();
  await app.work({ untilEmpty: true });
  items[1].data = "bob";
  await sent.retry();
  await app.work({ untilEmpty: true });
  expect(await sent.result()).toEqual(["ada", "bob"]);
});

test.for(["step", "first step", "call"])("a commit waits for a running charge: %s", async (kind, { expect }) => {
  for (const isDeclined of [false, true]) {
    const effects = [];
    const handler = async (job) => {
      const charge = () => job.step("charge", () => sleep(20).then(() => effects.push("charge") && isDeclined && decline()), undo);
      const commit = { commit: true };
      const ship = () => (kind === "call" ? job.call("ship", "q", 1, commit) : job.step("ship", () => effects.push("ship"), commit));
      const ends = await Promise.allSettled(kind === "first step" ? [ship(), charge()] : [charge(), ship()]);
      await job.wait("replay", 1);
      for (const { reason } of ends) if (reason) throw reason;
    };
    const { state, rolledBack, children } = await run(handler, 1, { children: { ship: [null] } });
    const expected = isDeclined ? ["dead", true, "charge"] : ["done", undefined, "charge", "ship"];
    expect([state, rolledBack, ...effects, ...children.map(() => "ship")]).toEqual(expected);
  }
});

test("a charge after a call with commit is refused before the call", async ({ expect }) => {
  const ending = await deliver((job) => Promise.all([job.call("ship", "q", 1, { commit: true }), job.step("charge", nothing, undo)]));
  expect([ending.Dead, ending.Wait, ending.writes]).toEqual([true, undefined, []]);
});

test("a commit follows a failure that the handler has got, and runs beside other steps and waits", async ({ expect }) => {
  const handler = async (job) => {
    await job.step("charge", decline, undo).catch(nothing);
    await Promise.all([job.step("watch", () => sleep(20)), job.step("ship", nothing, { commit: true }), job.wait("nap", 1)]);
  };
  expect(saved(await deliver(handler)).sort()).toEqual(["charge", "ship", "watch"]);
});

test("a step after the handler's return is an error", async ({ expect }) => {
  let late;
  await deliver((job) => {
    late = job;
  });
  await expect(late.step("pay", nothing).then()).rejects.toThrow(/step "pay": It comes too late/);
});

test("the errors in a step's value keep their built-in class, cause and members", async ({ expect }) => {
  const errors = [new TypeError("a", { cause: new Error("b") }), new AggregateError([new Error("c")]), new Error("d", { cause: /e/ })];
  const read = [];
  await run(async (job) => read.push(...(await job.step("s", () => errors))), 1);
  expect([read[0] instanceof TypeError, read[0].cause.message, read[1].errors[0].message, read[2].cause]).toEqual([true, "b", "c", "/e/"]);
});

test("a getter that a step cannot save fails only a handler that reads it", async ({ expect }) => {
  class Cart {
    at = new Date(7);
    get total() {
      return 5;
    }
  }
  const load = async (job) => (await job.step("s", () => ({ carts: [new Cart()] }))).carts[0];
  const reads = await run(async (job) => (await load(job)).total ?? 0, 1);
  expect([reads.state, reads.error?.message]).toEqual(["dead", expect.stringContaining('"total", which is a getter')]);
  const forwards = await run(async (job) => job.send("q", [await load(job), { ...(await job.step("t", () => new Cart())) }]), 1);
  expect(forwards.followUps[0].data).toEqual([{ at: new Date(7) }, { at: new Date(7) }]);
});

test("a step keeps the errors in its value", async ({ expect }) => {
  const failure = Object.assign(new TypeError("declined"), { at: new Date(0) });
  const handler = async (job) => {
    const failures = [failure, new DOMException("late", "TimeoutError")];
    const [{ reason }, timeout] = await job.step("all", () => Promise.allSettled(failures.map((one) => Promise.reject(one))));
    return [reason instanceof Error, String(reason), +reason.at, timeout.reason.name];
  };
  expect((await run(handler, 1)).result).toEqual([true, "TypeError: declined", 0, "TimeoutError"]);
});
