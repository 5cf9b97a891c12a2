// A worker claims the declared key of a job that was sent without one.

import { test } from "vitest";
import { z } from "zod";
import { newApp, working } from "./app-helpers.mjs";
import { newQueue } from "./helpers.mjs";

const once = { key: String, ifExists: "once" };

test("a duplicate of a remote or of a call gets the first result", async (t) => {
  const app = newApp();
  const one = app.job("one", once, (job) => job.id);
  const many = app.batch("many", { ...once, size: 2 }, (jobs) => jobs.map((job) => job.id));
  const parent = app.job("parent", (job) => job.call("child", one, 1));
  const stop = await working(t, app);
  for (const { name } of [one, many]) {
    const remote = newApp().remote(name);
    const sent = await remote.sendMany([{ data: 1 }, { data: 1 }, { data: 2 }]);
    const [first, duplicate, other] = await Promise.all(sent.map((job) => job.result()));
    t.expect(duplicate).toBe(first);
    t.expect(other).not.toBe(first);
  }
  t.expect(await (await parent.send()).result()).toBe(await one.job(1).result());
  await stop();
});

test("the key comes from the payload as its sender has it, and a payload without one runs", async (t) => {
  const app = newApp();
  const payload = z.object({ id: z.string().optional() }).transform(({ id }) => ({ order: id }));
  const charge = app.job("charge", { payload, key: ({ id }) => id, ifExists: "once" }, (job) => job.id);
  const stop = await working(t, app);
  const first = await (await charge.send({ id: "a" })).result();
  const remote = newApp().remote(charge.name);
  const sent = await remote.sendMany([{ data: { id: "a" } }, { data: {} }, { data: {} }]);
  t.expect(await Promise.all(sent.map((job) => job.result()))).toEqual([first, sent[1].id, sent[2].id]);
  await stop();
});

test("one key for different payloads is refused", async (t) => {
  const queue = await newQueue();
  const two = [{ data: 1 }, { data: 2 }];
  for (const ifExists of [undefined, "ignore", "once"]) {
    await t.expect(queue.sendMany(two, { key: "k", ifExists })).rejects.toThrow("one key to different payloads");
  }
  t.expect((await queue.details()).messageCount).toBe(0);
  for (const ifExists of ["replace", "update", "signal"]) await queue.sendMany(two, { key: ifExists, ifExists });
  await queue.sendMany([{ data: 1 }, { data: 1 }, { data: 2, key: "own" }, { data: 3, group: "other" }], { key: "k" });
});
