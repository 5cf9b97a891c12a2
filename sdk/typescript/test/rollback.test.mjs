// Rollbacks, and the repairs of dead workflows, with a node.

import { test } from "vitest";
import { z } from "zod";
import { ConflictError, GiveUp, isFailure } from "../dist/index.js";
import { appWith, newApp, nothing, working } from "./app-helpers.mjs";
import { failure, until } from "./helpers.mjs";
import checkout, { cases } from "./modules/checkouts.mjs";

const module = new URL("modules/checkouts.mjs", import.meta.url);
const waits = (handle, name) => until(async () => (await handle.status()).waiting?.name === name);
const giveUp = () => Promise.reject(new GiveUp("no"));

function newShop(name) {
  const app = newApp(name);
  const refunded = [];
  const refund = app.job("refund", (job) => refunded.push(job.data));
  const child = app.job("child", (job) => job.data || giveUp());
  const refunds = () => app.work({ only: [refund], untilEmpty: true }).then(() => refunded.toSorted());
  return { app, refund, child, refunds };
}

test.for([
  ["the main thread", checkout],
  ["a child process", module],
])("in %s, an order ships, is refunded, or is dead", async ([, handler], t) => {
  const { app, refunds } = newShop();
  const order = app.job("order", { key: String, ifExists: "ignore" }, handler);
  await working(t, app);
  const expected = [];
  const settle = async ([name, [outcome]]) => {
    const handle = await order.send(name);
    const outcomeOf = (error) => (error.rolledBack ? "refunded" : error.reason.split(":")[0]);
    t.expect.soft(await handle.result().then(() => "done", outcomeOf), name).toBe(outcome);
    if (outcome === "refunded") expected.push(handle.id);
  };
  await Promise.all(Object.entries(cases).map(settle));
  t.expect(await refunds()).toEqual(expected.sort());

  const unknown = order.job("a caught failure of the commit");
  const { id, rollback } = await unknown.status();
  t.expect(rollback).toEqual({ state: "committing", compensations: 1, commit: "ship" });
  await t.expect(order.queue.job(id).cancel()).rejects.toThrow(ConflictError);
  await unknown.stop("not shipped", { force: true });
  await t.expect(unknown.result()).rejects.toThrow("was rolled back: not shipped");
  t.expect(await order.job("a return").cancel({ force: true })).toBe(true);
  t.expect(await refunds()).toEqual([...expected, id].sort());
});

test("a stop rolls back wherever it comes, and whatever the handler catches", async (t) => {
  const { app, refund, child, refunds } = newShop();
  const stop = (job) => order.queue.job(job.id).stop("customer");
  const middles = {
    step: (job) =>
      job
        .step("pack", () => stop(job))
        .catch(nothing)
        .then(() => job.step("label", ship)),
    beforeStep: stop,
    beforeCall: (job) => stop(job).then(() => job.call("send", child, 1, { commit: true })),
    wait: (job) => job.waitFor("approval", Infinity, { stoppable: false }),
    retry: (job) => job.step("pack", () => Promise.reject("jam")),
  };
  let shipped = 0;
  const ship = () => shipped++;
  const order = app.job("order", { retryDelay: 3600 }, async (job) => {
    await job.call("charge", child, 1, { onRollback: [refund, job.data] });
    await middles[job.data](job).catch(nothing);
    await job.step("ship", ship, { commit: true });
  });
  await working(t, app);
  const handles = await order.sendMany(Object.keys(middles).map((data) => ({ data })));
  const [waiting, retrying] = handles.slice(-2);
  await waits(waiting, "approval");
  await until(async () => (await retrying.status()).reason);

  t.expect(await app.check()).toMatch(/checked: [1-9]/);
  const changed = newApp(app.name);
  changed.job("order", (job) => job.call("charge", child, 1).then(() => middles.wait(job)));
  await t.expect(changed.check()).rejects.toThrow("saved with onRollback");

  for (const handle of [waiting, retrying]) await handle.stop("customer");
  for (const handle of handles) {
    t.expect(await failure(handle.result())).toMatchObject({ state: "cancelled", rolledBack: true, reason: "customer" });
  }
  t.expect([shipped, await refunds()]).toEqual([0, Object.keys(middles).sort()]);
  t.expect(app.log).not.toContain("job_stopped");
});

test("rejected options keep a step or call from beginning", async (t) => {
  const { app, child } = newShop();
  let tries = 0;
  const news = app.topic("news");
  const step = (options) => (job) => job.step("s", () => tries++, options);
  const jobs = [
    [app.job("b", step({ onRollback: [news, 1] })), /invalid_step: .*topic/],
    [app.job("c", { maxAttempts: 1 }, (job) => job.call("c", child, 1, { onRollback: ["absent", 1] })), /absent is missing/],
  ];
  await working(t, app);
  for (const [job, reason] of jobs) await t.expect((await job.send()).result()).rejects.toThrow(reason);
  t.expect([tries, (await child.queue.details()).finished]).toEqual([0, 0]);
});

test("a stop survives swapped names, and a second stop is reported", async (t) => {
  const app = newApp();
  const names = ["yes", "no"];
  const review = app.job("review", async (job) => {
    const error = await failure(job.waitAny(names, Infinity));
    if (isFailure(error)) await job.waitFor(error.code, Infinity);
  });
  await working(t, app);
  const handle = await review.send();
  await waits(handle, "yes");
  names.reverse();
  await handle.stop();
  await waits(handle, "job_stopped");
  await handle.stop();
  t.expect(app.log).toContain("already_stopped");
  t.expect(app.log).not.toContain("has not reached");
});

test("a retry and a cancel can keep confirmed sends", async (t) => {
  const app = newApp();
  let result = z.int();
  const cart = app.job("cart", { key: () => "ada", ifExists: "signal" }, async (job) => {
    const sum = job.data + (await job.waitFor("message", Infinity, { result }));
    return sum > 0 ? sum : giveUp();
  });
  await working(t, app);
  const [misfit] = await cart.sendMany([{ data: 1 }, { data: 0.5 }]);
  await t.expect(misfit.result()).rejects.toThrow("--redo");
  result = z.number();
  await misfit.retry();
  t.expect(await misfit.result()).toBe(1.5);

  const [bad] = await cart.sendMany([-9, 1, 20].map((data) => ({ data })));
  await failure(bad.result());
  await cart.send(300, { delay: 900 });
  await cart.job("ada").cancel({ keepSignals: true });
  t.expect(await cart.job("ada").result()).toBe(320);
});

test("a retry repeats a successful call, and keeps the turnId of a restart", async (t) => {
  const { app, child } = newShop();
  const prices = [100, 1000];
  const bill = app.job("bill", async (job) => {
    if (!job.data) return job.restart(1);
    const invoice = await job.call("render", child, await job.step("price", () => prices.pop()));
    return invoice < 500 ? [invoice, job.turnId] : giveUp();
  });
  await working(t, app);
  const handle = await bill.send(0);
  await failure(handle.result());
  await handle.retry({ redo: ["price"], redoCalls: ["render"] });
  t.expect(await handle.result()).toEqual([100, `${handle.id}-1`]);
});

test("cancel works as a callback, whose argument cannot force it", async ({ expect }) => {
  const { app, refund } = newShop();
  const order = app.job("order", (job) => job.step("charge", nothing, { onRollback: [refund, 1] }));
  const event = Object.assign(new Event("closed"), { code: 1, force: true });
  for (const argument of [event, new Error("no"), "SIGINT", null]) {
    expect(await (await order.send()).cancel(argument)).toBe(true);
  }
  const handle = await order.send();
  await app.work({ only: [order], untilEmpty: true });
  await expect(handle.cancel(event)).rejects.toThrow(ConflictError);
});

test("a stop with beforeCommit changes nothing if it is too late", async (t) => {
  const app = appWith();
  const order = app.job("order", async (job) => {
    await job.step("ship", nothing, { commit: job.data });
    await job.wait("payout", 600);
  });
  const [open, committed] = await order.sendMany([{ data: false }, { data: true }]);
  await app.drain();
  const error = await failure(committed.stop("late", { beforeCommit: true }));
  t.expect([error instanceof ConflictError, error.code]).toEqual([true, "stop_too_late"]);
  t.expect((await committed.status()).stop).toBeUndefined();
  t.expect(await open.stop("", { beforeCommit: true })).toBe(true);
});
