// How an App sets up its cluster, and how its worker starts and stops.

import { execFileSync } from "node:child_process";
import { createServer } from "node:net";
import { devNull } from "node:os";
import { test } from "vitest";
import { cron, freeUrl, newApp, nodeWithKeys, nothing, shop, working } from "./app-helpers.mjs";
import { client, forward, listen, newQueue, request, until } from "./helpers.mjs";

test("workers list differences, and only sync changes them", async (t) => {
  const { name, ...old } = shop();
  await Promise.all([old.app.sync(), shop(name).app.sync()]);
  const defaults = { maxLength: 1e6, keepFinished: 86400, maxAttempts: 20, maxRetryDelay: 3600 };
  t.expect(await old.order.queue.details()).toMatchObject({ ...defaults, deduplicationWindow: 86400 });
  const app = newApp(name);
  const { queue } = app.job("mail", { maxAttempts: 3, on: [app.topic("new")] }, nothing);
  await working(t, app);
  t.expect(app.log).toContain("maxAttempts is 20, not 3");
  t.expect(await queue.details()).toMatchObject({ maxAttempts: 20, topics: [`${name}.new`, `${name}.paid`] });
  await queue.update({ paused: true, maxLeased: 7 });
  t.expect(await app.sync()).toHaveLength(4);
  t.expect(await app.sync()).toEqual([]);
  t.expect(await queue.details()).toMatchObject({ maxAttempts: 3, topics: [`${name}.new`], onDead: "", paused: true, maxLeased: 7 });
  t.expect((await request("GET", `/schedules/${name}.mail`)).paused).toBe(true);
});

test("a renamed job is reported and pruned, but keeps its jobs", async (t) => {
  const { name, ...old } = shop();
  await old.paid.queue.create({ topic: true });
  await old.paid.send(); // creates the subscriber first
  await old.app.sync();
  await client.queue(`${name}.py`).create({ topics: [old.paid], tags: { "fastqueue.app": `${name}/python` } });
  const app = newApp(name);
  app.job("email", nothing);
  const remote = app.remote("absent");
  await working(t, app);
  t.expect(app.log).toContain(`${name}.mail has 1 open jobs and no handler`);
  t.expect(app.log).toMatch(/schedule still run.*newer version/);
  t.expect(app.log).toContain("absent of a remote job is missing");
  t.expect(await app.sync({ prune: true })).toEqual([`queue ${name}.mail: set topics to []`, `schedule ${name}.mail: set paused to true`]);
  t.expect(await app.sync({ prune: true })).toEqual([]);
  t.expect((await old.mail.queue.details()).ready).toBe(1);
  await t.expect(remote.send()).rejects.toThrow("Start its worker");
});

test("sync leaves an operator's schedule and nonblocking subscription", async (t) => {
  const { name, ...old } = shop();
  await old.app.sync();
  await old.order.queue.schedule(old.order.name, cron, 1);
  await old.order.queue.update({ topics: [old.paid], nonblockingTopics: [old.paid] });
  const app = newApp(name);
  app.job("order", { on: [old.paid.name, app.topic("new")] }, nothing);
  await app.sync();
  t.expect((await old.order.queue.details()).blocksTopics).toEqual([`${name}.new`]);
  t.expect((await request("GET", `/schedules/${name}.order`)).paused).toBe(false);
});

test("sync explains what it cannot do", async (t) => {
  const { app, name } = shop();
  await (await newQueue()).schedule(`${name}.mail`, cron, null);
  await t.expect(app.sync()).rejects.toThrow("belongs to another queue");
  const next = newApp(name);
  next.job("ordered", { fifo: true }, nothing);
  next.job("report", { fifo: true }, nothing);
  await t.expect(next.sync()).rejects.toThrow("can never change");
});

test("small API keys work after export and apply", async (t) => {
  const keyThatCan = await nodeWithKeys(t);
  const operator = await keyThatCan("manage shop.*");
  const { app, name, mail } = shop("shop", operator);
  const sender = shop(name, await keyThatCan(`send ${name}.order`, `send ${name}.paid`));
  const worker = shop(name, await keyThatCan(`send ${name}.*`, `receive ${name}.*`));
  await t.expect(sender.order.send(1)).rejects.toThrow("app.export()");
  await t.expect(worker.app.work()).rejects.toThrow("app.export()");
  const env = { PATH: process.env.PATH, FASTQUEUE_CONFIG: devNull, FASTQUEUE_URL: operator.url, FASTQUEUE_API_KEY: operator.apiKey };
  execFileSync("fastqueue", ["apply", "-f", "-"], { input: app.export(), env });
  t.expect(await app.sync()).toEqual([]);

  await sender.paid.send();
  t.expect((await mail.queue.details()).ready).toBe(1);
  await sender.order.sendMany([{ data: 1 }, { data: 2 }]);
  await sender.order.job(1).signal("go");
  t.expect([await sender.order.job(1).cancel(), await sender.order.job(2).stop()]).toEqual([true, true]);
  t.expect(await sender.order.job(1).cancel()).toBe(false);
  t.expect((await sender.order.job(1).status()).state).toBe("cancelled");

  const narrow = shop(name, await keyThatCan(`receive ${name}.report`)).app;
  await t.expect(narrow.work()).rejects.toThrow("mail cannot be set up");
  await working(t, narrow, { only: ["report"] });
  t.expect(await (await worker.report.send()).result({ timeout: 20 })).toBe(undefined);
  worker.app.log = "";
  await working(t, worker.app);
  t.expect(worker.app.log).toMatch(/^fastqueue: working on .*\n$/);
});

test("a worker waits for a node, and its health port says when it takes jobs", async (t) => {
  let isUp = false;
  const proxy = createServer((socket) => (isUp ? forward()(socket) : socket.destroy()));
  const url = await listen(t, proxy);
  await t.expect(shop("a", { url, retryTimeout: 0 }).app.sync()).rejects.toThrow("fastqueue dev");
  await (await working(t, shop("a", { url }).app, {}, `no node answers at ${url}`))();

  const app = newApp(undefined, { url });
  const finishers = [];
  const slow = app.job("slow", () => new Promise((resolve) => finishers.push(resolve)));
  const health = await freeUrl(t);
  const statusOf = async (path) => (await fetch(health + path)).status;
  const probe = () => Promise.all(["health", "ready"].map(statusOf));
  const healthPort = Number(health.port);
  const stop = await working(t, app, { healthPort }, "FASTQUEUE_URL");
  t.expect(await probe()).toEqual([200, 503]);
  await t.expect(app.work({ healthPort })).rejects.toThrow("Choose another port");
  isUp = true;
  await slow.sendMany(Array(10).fill({ data: null }));
  await until(() => finishers.length === 10);
  t.expect(await probe()).toEqual([200, 200]);
  const stopped = stop();
  t.expect(await probe()).toEqual([200, 503]);
  for (const finish of finishers) finish();
  await stopped;
});

test("nothing adopts the queue of a self-registered user", async (t) => {
  const keyThatCan = await nodeWithKeys(t);
  await shop("shop", await keyThatCan("manage @registered")).order.queue.create();
  const { app, order } = shop("shop", await keyThatCan("manage *"));
  await t.expect(order.send(1)).rejects.toThrow("self-registered");
  await t.expect(app.work()).rejects.toThrow("self-registered");
  await t.expect(order.queue.create()).rejects.toThrow("self-registered");
});

test("a sender checks a queue that appears after its first send", async (t) => {
  const keyThatCan = await nodeWithKeys(t);
  const { order } = shop("shop", await keyThatCan("send shop.*"));
  await t.expect(order.send(1)).rejects.toThrow();
  await shop("shop", await keyThatCan("manage @registered")).order.queue.create();
  await t.expect(order.send(2)).rejects.toThrow("self-registered");
});
