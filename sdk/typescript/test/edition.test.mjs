// The option edition, and the setting of the same name.

import { test } from "vitest";
import { App, ConflictError, UpgradeError, Worker } from "../dist/index.js";
import { parseFrame } from "../dist/net/thread/frame.js";
import { run } from "../dist/testing.js";
import { nothing, working } from "./app-helpers.mjs";
import { appWith, olderCluster } from "./edition-helpers.mjs";
import { client, failure, newClient, newQueue, startWorker } from "./helpers.mjs";

test("only the editions 1 and 2 exist", async ({ expect }) => {
  for (const edition of [0, 3, "2", null]) {
    const text = "edition must be 1 or 2";
    expect(() => new App("a", { edition })).toThrow(text);
    expect(() => new App("a").job("b", { edition }, nothing)).toThrow(`a.b: ${text}`);
    expect(() => new Worker({ edition })).toThrow(text);
    await expect(client.queue("q").work(nothing, { edition })).rejects.toThrow(text);
    await expect(run(nothing, 1, { edition })).rejects.toThrow(text);
  }
});

test("sync gives each queue the edition of its job type, and takes it back", async ({ expect }) => {
  const app = appWith({ edition: 2 });
  const jobs = [app.job("new", nothing), app.job("old", { edition: 1 }, nothing)];
  app.topic("news");
  const editions = () => Promise.all(jobs.map(async ({ queue }) => (await queue.details()).edition));
  expect(JSON.parse(app.export()).queues.map(({ edition }) => edition)).toEqual([2, 1, undefined]);
  await app.sync();
  expect(await editions()).toEqual([2, 1]);
  expect(await app.sync()).toEqual([]);

  const reverted = appWith({}, app.name);
  reverted.job("new", nothing);
  reverted.job("old", nothing);
  expect(await reverted.sync()).toEqual([`queue ${app.name}.new: set edition to 1`]);
  expect(await editions()).toEqual([1, 1]);
});

test("an older cluster gets no edition, and only sync fails", async (t) => {
  const { url, writes } = await olderCluster(t);
  const old = appWith({ edition: 1 }, undefined, { url });
  old.job("a", nothing);
  await old.sync();
  t.expect(writes.splice(0).join()).not.toContain("edition");

  const app = appWith({ edition: 2, maxAttempts: 3 }, old.name, { url });
  const job = app.job("a", nothing);
  await t.expect(app.sync()).rejects.toThrow(UpgradeError);
  t.expect(writes).toEqual([]);
  await job.send();
  await working(t, app, { reload: true });
  t.expect(app.log).toContain("too old for edition 2");
  t.expect(await job.queue.details()).toMatchObject({ edition: 1, maxAttempts: 3 });
});

test.for([
  [undefined, 1, 0],
  [undefined, 2, 1],
  [2, 1, 1],
  [2, 2, 0],
])("a worker with edition %s on a queue with edition %i warns %i times", async ([edition, setting, count], t) => {
  const queue = await newQueue({ edition: setting });
  const jobs = await queue.sendMany([{ data: "pid" }, { data: "pid" }]);
  const { logs, stop } = startWorker(t, queue, new URL("./modules/leftovers.mjs", import.meta.url), { edition });
  await Promise.all(jobs.map((job) => job.result()));
  await stop();
  t.expect(logs.filter((text) => text.includes("[edition_mismatch"))).toHaveLength(count);
});

test("edition 2 includes the setting workflow in a test run", async ({ expect }) => {
  const pay = (job) => job.step("pay", nothing, { commit: true });
  const app = new App("a", { workflow: false });
  expect((await run(app.job("old", pay))).state).toBe("dead");
  expect((await run(app.job("new", { edition: 2 }, pay))).state).toBe("done");
});

test("a frame with an edition is skimmed, too", ({ expect }) => {
  const receipt = { MessageId: "m", ReceiptHandle: "r" };
  const head = { Time: 1, Subscription: 2, MaxAttempts: 3, Workflow: true, Rollbacks: true, Edition: 2 };
  const { Edition, Messages } = parseFrame(JSON.stringify({ ...head, Messages: [{ ...receipt, Body: "1" }] }));
  expect([Edition, Messages]).toEqual([2, [receipt]]);
});

test("a stop with beforeCommit changes nothing if it is too late", async (t) => {
  const app = appWith({});
  const order = app.job("order", async (job) => {
    await job.step("ship", nothing, { commit: job.data });
    await job.wait("payout", 600);
  });
  const [open, committed] = await order.sendMany([{ data: false }, { data: true }]);
  await app.drain();
  const error = await failure(committed.stop("late", { beforeCommit: true }));
  t.expect([error instanceof ConflictError, error.code]).toEqual([true, "stop_too_late"]);
  t.expect((await committed.status()).stop).toBeUndefined();

  const { url, writes } = await olderCluster(t);
  await t.expect(newClient({ url }).queue(order.name).job(open.id).stop("", { beforeCommit: true })).rejects.toThrow(UpgradeError);
  t.expect(writes).toEqual([]);
  t.expect(await open.stop("", { beforeCommit: true })).toBe(true);
});
