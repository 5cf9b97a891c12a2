// What a compensation learns about its step or call.

import { test } from "vitest";
import { GiveUp } from "../dist/index.js";
import { run } from "../dist/testing.js";
import { appWith, fail, nothing } from "./app-helpers.mjs";
import { request } from "./helpers.mjs";

const trip = (undo, child) => async (job) => {
  const options = { onRollback: [undo, 1] };
  await job.step("hotel", () => ({ booking: 7 }), options);
  await job.step("mail", nothing, options);
  await job.callMany("seats", child, [{ data: 1 }, { data: 2 }], { ...options, returnErrors: true });
  await job.step("car", fail(new GiveUp("sold out")), options);
};
const expected = {
  hotel: { hasValue: true, value: { booking: 7 } },
  mail: { hasValue: true },
  seats: { hasValue: false, values: ["1A", undefined] },
  car: { hasValue: false },
};
const reason = 'step_failed: Step "car" has failed: sold out';
const byStep = (all) => Object.fromEntries(all.map(({ step, ...others }) => [step, others]));
const expectedOf = (job) => Object.fromEntries(Object.entries(expected).map(([step, saved]) => [step, { ...job, reason, ...saved }]));

test("a batch, a peek and a test run get the same values", async ({ expect }) => {
  const app = appWith();
  const seen = [];
  const undo = app.batch("undo", { size: 4 }, (jobs) => void seen.push(...jobs));
  const seat = app.job("seat", (job) => (job.data === 1 ? "1A" : new GiveUp()));
  const order = app.job("order", trip(undo, seat));
  const { id } = await order.send();
  await app.drain();
  const all = expectedOf({ queue: order.name, jobId: id });
  expect(byStep(seen.map((job) => job.compensates))).toEqual(all);
  expect(byStep(await Promise.all(seen.map(async (job) => (await undo.queue.job(job.id).status()).compensates)))).toEqual(all);

  const { compensations } = await run(order, null, { id, children: { seats: ["1A", new GiveUp()] } });
  expect(byStep(compensations.map((job) => job.compensates))).toEqual(all);
  for (const { compensates } of compensations) {
    await run((job) => void seen.push(job), 1, { compensates });
    expect(seen.at(-1).compensates).toEqual(compensates);
  }
});

test("a child process gets the reason of a stop, and another job gets nothing", async ({ expect }) => {
  const app = appWith();
  const undo = app.job("undo", new URL("./modules/compensation.mjs", import.meta.url));
  const order = app.job("order", async (job) => {
    await job.step("a", () => 5, { onRollback: [undo, 1] });
    await job.wait("pause", 600);
  });
  const [job, plain] = [await order.send(), await undo.send()];
  await app.drain([order]);
  await job.stop("customer");
  await app.drain();
  expect(await plain.result()).toBeNull();
  const { Messages } = await request("POST", `/queue/${undo.name}`, { Action: "PeekMessage", Filter: { State: "done" } });
  const { MessageId } = Messages.find((one) => one.MessageId !== plain.id);
  expect(await undo.queue.job(MessageId).result()).toMatchObject({ step: "a", value: 5, reason: "customer" });
});
