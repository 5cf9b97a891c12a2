// How an App declares, creates and changes limiters.

import { randomUUID } from "node:crypto";
import { test } from "vitest";
import { App, ConflictError } from "../dist/index.js";
import { recording, run } from "../dist/testing.js";
import { appWith, nodeWithKeys, nothing } from "./app-helpers.mjs";
import { client, newClient } from "./helpers.mjs";

function declare(name, maxLeased, limitedBy, clientOptions) {
  const app = appWith({ maxAttempts: 3, maxPerSecond: 99 }, name, clientOptions);
  return { app, job: app.job("job", { limitedBy }, () => 7), api: app.limiter("api", { maxLeased }) };
}

async function expectAllToFail(t, { app, job }, text) {
  for (const request of [() => app.sync(), () => app.drain(), () => job.send()]) await t.expect(request()).rejects.toThrow(text);
}

test("declarations need no node", async ({ expect }) => {
  const app = new App("a", { maxAttempts: 3 });
  const api = app.limiter("api", { maxPerPeriod: 5, ratePeriod: 60 });
  const job = app.job("job", { limitedBy: api }, () => 7);
  expect((await run(job, null)).result).toBe(7);
  expect(await recording(() => job.send())).toHaveLength(1);
  const [limiter, member] = JSON.parse(app.export()).queues;
  expect(limiter).toEqual({ name: "a.api", app: "a/typescript", limiter: true, max_per_period: 5, rate_period: 60 });
  expect(member.limited_by).toBe("a.api");
  expect(() => app.limiter("job")).toThrow("declared twice");
  expect(() => app.limiter("b", { maxAttempts: 1 })).toThrow("no option maxAttempts");
  expect(() => app.limiter("chat.provider")).toThrow('limitedBy: "chat.provider"');
  expect(() => app.job("b", { limiter: true }, nothing)).toThrow("no option limiter");
  expect(() => app.job("b", { limitedBy: job }, nothing)).toThrow("must be a limiter");
});

test("a sender creates the limiter first", async ({ expect }) => {
  const name = randomUUID();
  const { app, job, api } = declare(name, 2, `${name}.api`);
  const handle = await job.send();
  expect(await api.queue.details()).toMatchObject({ limiter: true, maxLeased: 2, maxPerSecond: 0 });
  await app.drain();
  expect(await handle.result()).toBe(7);
  expect(app.log).not.toContain("differs");
});

test("a wrong limiter is an error", async (t) => {
  const name = randomUUID();
  await expectAllToFail(t, declare(randomUUID(), 2, "apis.missing"), "apis.missing");
  const plain = await client.queue(`${name}.api`).create();
  await expectAllToFail(t, declare(name, 2, plain.name), "limiter: false");
  await t.expect(plain.create({ limiter: true })).rejects.toThrow(ConflictError);
});

test("joining needs a permission on the limiter, and working needs none", async (t) => {
  const keyWith = await nodeWithKeys(t);
  await newClient(await keyWith("manage apis.*"))
    .queue("apis.foreign")
    .create({ limiter: true });
  await expectAllToFail(t, declare("a", 2, "apis.foreign", await keyWith("manage a.*")), "apis.foreign");
  await declare("a", 2, "a.api", await keyWith("manage a.*")).app.sync();
  await declare("a", 2, "a.api", await keyWith("receive a.job")).app.drain();
});

test("sync warns when a job type leaves a paused limiter", async ({ expect }) => {
  const name = randomUUID();
  const { app, api } = declare(name, 2, `${name}.api`);
  await app.sync();
  await api.queue.update({ paused: true });
  const next = declare(name, 2).app;
  await next.sync();
  expect(next.log).toContain(`left the limiter ${name}.api, which is paused`);
});

test("the short name of a limiter gets one piece of advice", async ({ expect }) => {
  const sync = declare(randomUUID(), 2, "api").app.sync();
  await expect(sync).rejects.toThrow("full name");
  await expect(sync).rejects.not.toThrow("queue.create");
});

test.for([
  [{ maxLeased: 5 }, {}, 2],
  [{ maxLeasedPerGroup: 1 }, { byGroup: true }, 2],
  [{ maxLeasedPerGroup: 1 }, {}, 0],
  [{ maxPerSecond: 24 }, {}, 2],
  [{ maxPerSecond: 24 }, { wait: 1 }, 0],
])("a limiter with %j and a batch with %j cause %i warnings", async ([limits, batch, count], { expect }) => {
  const app = appWith();
  const foreign = await client.queue(randomUUID()).create({ limiter: true, ...limits });
  app.batch("one", { size: 20, limitedBy: app.limiter("api", limits), ...batch }, nothing);
  app.batch("two", { size: 20, limitedBy: foreign.name, ...batch }, nothing);
  await app.drain();
  expect(app.log.split("lets a batch collect only").length - 1).toBe(count);
});
