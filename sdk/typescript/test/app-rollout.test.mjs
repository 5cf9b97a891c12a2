// Versions and parts of an App that are deployed at different times.

import { test } from "vitest";
import { deadOf } from "../dist/index.js";
import { cron, Doc, doc, newApp, nodeWithKeys, nothing, shop, working } from "./app-helpers.mjs";
import { client, node, request, startProcess, until } from "./helpers.mjs";

const scheduleOf = async (name) => (await request("GET", "/schedules")).schedules.find((one) => one.name === name);

test("publishers and workers need the subscribers that they can see", async (t) => {
  const keyThatCan = await nodeWithKeys(t);
  const { app, mail } = shop("shop", await keyThatCan("manage shop.*"));
  await app.sync();
  await mail.queue.update({ topics: [] });
  const worker = shop("shop", await keyThatCan("send shop.*", "receive shop.*"));
  await t.expect(worker.paid.send()).rejects.toThrow("shop.mail");
  await t.expect(worker.app.work({ only: ["report"], untilEmpty: true })).rejects.toThrow("shop.mail");
  const sender = shop("shop", await keyThatCan("send shop.paid"));
  await sender.paid.send();
  sender.app.job("unrelated", nothing);
  await sender.paid.send();
  t.expect(sender.app.log).toMatch(/^.*may not read the subscriber shop.mail.*\n$/);
});

test.for([
  (job, target) => job.call("call", target),
  (job, target) => job.send(target),
  (job, target) => job.step("step", () => job.send(target)),
])("a missing target fails only the attempt: %#", async (act, t) => {
  const app = newApp();
  const absent = app.remote("absent");
  const sent = await app.job("early", { retryDelay: 7200 }, (job) => act(job, absent)).send();
  await working(t, app);
  await until(() => app.log.includes("has failed"));
  await until(async () => (await sent.status()).reason);
  t.expect(await sent.status()).toMatchObject({ state: "delayed", reason: t.expect.stringMatching(/absent.*Start its worker/) });
});

test("a worker creates only its own schedules, and none on a test node", async (t) => {
  const { app, name, mail } = shop();
  await app.work({ only: ["report"], untilEmpty: true });
  const code = `require("./dist/commonjs/testing").bindApps(${JSON.stringify(node)});
    const app = new (require("./dist/commonjs").App)("${name}");
    app.job("mail", { cron: "${cron}" }, () => {});
    app.work({ untilEmpty: true });`;
  await startProcess(t, ["-e", code]).succeeds();
  t.expect(await scheduleOf(mail.name)).toBe(undefined);
  await app.work({ untilEmpty: true });
  t.expect(await scheduleOf(mail.name)).toMatchObject({ cron });
});

test("a Dead that is sent by hand looks like the notice of a node", async (t) => {
  const app = newApp();
  const typed = app.job("typed", { payload: deadOf(Doc) }, (job) => job.data);
  const untyped = app.job("untyped", (job) => job.data);
  const forward = app.job("forward", { onDead: untyped }, (job) => job.call("report", untyped, job.data));
  const dead = { payload: doc, id: "1", queue: "q", error: "why" };
  for (const target of [typed, untyped]) {
    const sent = await target.send(dead);
    await client.queue(target.name).work((job) => [job.data, job.attributes["fastqueue.dead.error"]], { untilEmpty: true });
    t.expect(await sent.result()).toEqual([doc, "why"]);
  }
  await working(t, app);
  const sameId = { ...dead, payload: { id: "1" }, error: "" };
  t.expect(await (await forward.send(sameId)).result()).toEqual(sameId);
});
