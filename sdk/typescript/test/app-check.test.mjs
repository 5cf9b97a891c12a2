import { setImmediate } from "node:timers/promises";
import { test } from "vitest";
import { z } from "zod";
import { newApp, nothing } from "./app-helpers.mjs";

test("check replays waiting jobs, and changes nothing", async ({ expect }) => {
  const { name } = newApp();
  let charges = 0;
  const version = (changes) => {
    const app = newApp(name);
    const child = app.job("child", nothing);
    const code = {
      before: nothing,
      common: (job) => job.waitAny(["yes", "no"], Infinity),
      rare: (job) => job.callMany("parts", child, [{ data: 1 }, { data: 2 }]),
      ...changes,
    };
    const order = app.job("order", async (job) => {
      await code.before(job, child);
      await job.step("charge", () => charges++, code.options);
      await code[job.data](job);
    });
    return { app, order, child };
  };
  const check = (changes, options) => version(changes).app.check(options);
  expect(await check()).toBe("Waiting jobs checked: 0, failed: 0.");
  const { app, order, child } = version();
  await app.sync();
  await order.sendMany(["common", "common", "common", "rare"].map((data) => ({ data })));
  await order.send("common", { delay: 600 });
  await app.work({ only: [order], untilEmpty: true });

  const write = async (job, child) => {
    const set = await child.queue.createSet(job.turnId, 1, { existOk: true });
    await child.send(1);
    await set.seal();
    await order.queue.job(job.id).cancel();
  };
  for (const harmless of [{ before: write }, {}, { common: (job) => job.waitAny(["no", "yes"], 1) }]) {
    expect(await check(harmless)).toBe("Waiting jobs checked: 4, failed: 0.");
  }
  for (const [changes, text] of [
    [{ rare: nothing }, /checked: 2, failed: 1.*\n.*at the call "parts", but the code finishes/],
    [{ rare: (job) => job.callMany("parts", child, [{ data: 2 }]) }, "fails: invalid_step"],
    [{ common: (job) => job.waitFor("yes", 1) }, 'reaches the wait for "yes".'],
    [{ before: (job) => job.step("new", () => charges++) }, 'unsaved step "new"'],
    [{ before: (job) => job.data.a.b }, "fails: TypeError"],
    [{ options: { commit: true } }, /changes step "charge".*now has commit/],
  ]) {
    await expect(check(changes, { sample: 2 })).rejects.toThrow(text);
  }
  expect([charges, (await child.queue.details()).ready]).toEqual([4, 2]);
});

test("check follows all branches, and compares what a rollback needs", async ({ expect }) => {
  const { name } = newApp();
  const version = ({ steps = ["reserve", "charge"], payload = { a: 1, b: 2 }, schema, beforeWait = nothing }) => {
    const app = newApp(name);
    const refund = app.job("refund", { payload: schema }, nothing);
    const pay = async (job) => {
      for (const step of steps) {
        await setImmediate();
        await job.step(step, nothing, step === "charge" ? { onRollback: [refund, payload] } : {});
      }
    };
    const order = app.job("order", { maxAttempts: 1 }, async (job) => {
      const paid = pay(job);
      await beforeWait(paid);
      if (job.data === "bad") throw new Error("bad");
      await Promise.all([job.waitFor("approval", Infinity), job.step("unsaved", nothing), paid]);
    });
    return { app, order };
  };
  const { app, order } = version({ beforeWait: (paid) => paid });
  await order.sendMany([{ data: "good" }, { data: "bad" }]);
  await app.work({ only: [order], untilEmpty: true });

  const check = (changes) => version(changes).app.check();
  const summary = "Waiting jobs checked: 1, failed: 0.\nRetrying or dead jobs with steps, not checked: 1.";
  expect(await check({ payload: { b: 2, a: 1 } })).toBe(summary);
  expect(await check({ steps: ["charge"] })).toMatch(/Note: .*"reserve"/);
  await expect(check({ steps: ["reserve", "pay"] })).rejects.toThrow('does not reach "charge"');
  await expect(check({ payload: { a: 1 } })).rejects.toThrow("another payload");
  expect(await check({ payload: { a: 1, b: 2, c: 3 }, schema: z.looseObject({ c: z.number().default(3) }) })).toBe(summary);
  const renamed = newApp(name);
  renamed.job("checkout", nothing);
  await expect(renamed.check()).rejects.toThrow("order has 1 waiting jobs");
});
