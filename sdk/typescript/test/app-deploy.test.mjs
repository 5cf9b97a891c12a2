// How an App sets up its cluster, and how its worker starts and stops.

import { execFileSync } from "node:child_process";
import http from "node:http";
import { createServer } from "node:net";
import { devNull } from "node:os";
import { json } from "node:stream/consumers";
import { test } from "vitest";
import { App, UpgradeError } from "../dist/index.js";
import { appWith, cron, freeUrl, newApp, nodeWithKeys, nothing, shop, working } from "./app-helpers.mjs";
import { client, failure, forward, listen, newClient, node, request, until } from "./helpers.mjs";

/** Starts a proxy that lists the requests, except for streams. A result of `intercept` replaces the node's response. */
async function watch(t, intercept = nothing) {
  const requests = [];
  const proxy = http.createServer(async (incoming, response) => {
    const { method, url } = incoming;
    const body = method === "POST" ? await json(incoming) : undefined;
    requests.push(body?.mode ?? body?.Action ?? url);
    const error = intercept(url);
    if (error) return response.writeHead(error.status).end(JSON.stringify({ detail: "", ...error }));
    const answer = await fetch(node.url + url, { method, headers: { "X-API-Key": node.apiKey }, body: JSON.stringify(body) });
    response.writeHead(answer.status).end(await answer.text());
  });
  proxy.on("upgrade", ({ url, headers }, socket) => {
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
    socket.unshift(`GET ${url} HTTP/1.1\r\n${lines.join("")}\r\n`);
    forward()(socket);
  });
  return { requests, url: await listen(t, proxy) };
}

test("an export has only what the code declares", ({ expect }) => {
  const { app } = shop("shop");
  app.remote("billing.invoice");
  const part = "shop/typescript";
  const message = { MessageBody: "null", MessageDeduplicationId: "cron", IfExists: "ignore" };
  expect(JSON.parse(app.export())).toEqual({
    queues: [
      { name: "shop.report", app: part },
      { name: "shop.paid", app: part, topic: true },
      { name: "shop.mail", app: part, on_dead: "shop.report", topics: ["shop.paid"] },
      { name: "shop.order", app: part, if_exists: "once" },
    ],
    schedules: [{ name: "shop.mail", queue: "shop.mail", cron, time_zone: "UTC", message }],
    remote: ["billing.invoice"],
  });
  const tagged = new App("a", { tags: { team_name: "x" } });
  tagged.job("b", { maxPerSecond: 0, tags: { costCenter: "y" } }, nothing);
  const queue = { name: "a.b", app: "a/typescript", max_per_second: 0, tags: { team_name: "x", costCenter: "y" } };
  expect(JSON.parse(tagged.export())).toEqual({ queues: [queue] });
});

test("a worker logs the node's notes, and sync returns its changes", async (t) => {
  const { name, ...old } = shop();
  t.expect(await old.app.sync()).toContain(`create queue ${name}.order`);
  const defaults = { maxLength: 1e6, keepFinished: 86400, maxAttempts: 20, maxRetryDelay: 3600 };
  t.expect(await old.order.queue.details()).toMatchObject({ ...defaults, deduplicationWindow: 86400 });
  const app = newApp(name);
  const { queue } = app.job("order", { maxAttempts: 3, key: String, ifExists: "once" }, nothing);
  const remote = app.remote("absent");
  await working(t, app);
  t.expect(app.log).toMatch(/^fastqueue: .*order differs from the code.*max_attempts: 20 -> 3/m);
  t.expect(app.log).toContain(`no queue ${name}.absent`);
  t.expect(await app.sync()).toEqual([`update queue ${name}.order: max_attempts: 20 -> 3`]);
  t.expect((await queue.details()).maxAttempts).toBe(3);
  t.expect((await request("GET", `/schedules/${name}.mail`)).paused).toBe(false);
  t.expect(await app.sync({ prune: true })).toContain(`update schedule ${name}.mail: paused: false -> true`);
  await t.expect(remote.send()).rejects.toThrow("Start its worker");
});

test("a worker sets up 200 job types with one request, which also serves its sends", async (t) => {
  const { requests, url } = await watch(t);
  const app = newApp(undefined, { url });
  const jobs = Array.from({ length: 200 }, (_, i) => app.job(`job${i}`, () => i));
  await working(t, app);
  const sent = await jobs[199].send();
  t.expect(requests).toEqual(["/v1/cluster", "work", t.expect.stringMatching(/^SendMessage/)]);
  t.expect(await sent.result()).toBe(199);
});

test("a sender asks again only after a new declaration or a deleted queue", async (t) => {
  const { requests, url } = await watch(t);
  const infos = [];
  const { app, paid, order } = shop(undefined, { url, logger: { warn: nothing, info: (text) => infos.push(text) } });
  const count = () => requests.filter((one) => one === "send").length;
  const sendThree = () => Promise.all([1, 2, 3].map((id) => order.send(id)));
  await sendThree();
  await paid.send();
  t.expect(count()).toBe(1);
  t.expect(infos).toContain(`fastqueue: create queue ${order.name}`);

  const late = app.job("late", { on: [paid] }, nothing);
  await paid.send();
  t.expect([count(), (await late.queue.details()).ready]).toEqual([2, 1]);
  await client.queue(order.name).delete();
  await sendThree();
  t.expect([count(), (await order.queue.details()).ready]).toEqual([3, 3]);
});

test("a sender whose request gets lost has sent nothing, and asks again", async (t) => {
  let error = { status: 503, code: "unavailable", outcome: "unknown" };
  const { url } = await watch(t, () => error);
  const { order } = shop(undefined, { url, retryTimeout: 0 });
  t.expect(await failure(order.send(1))).toMatchObject({ name: "UnavailableError", outcome: "not_applied" });
  error = undefined;
  t.expect((await order.send(1)).duplicate).toBe(false);
});

test("a worker waits for an upgrade that its declarations need", async (t) => {
  let error = { status: 409, code: "upgrade_unfinished", outcome: "not_applied" };
  const { url } = await watch(t, (path) => path === "/v1/deployments" && error);
  const { app, order } = shop(undefined, { url });
  for (const call of [() => app.sync(), () => order.send(1), () => newClient({ url }).queue("a").create()]) {
    await t.expect(call()).rejects.toThrow(UpgradeError);
  }
  await working(t, app, {}, "Upgrade all nodes");
  error = undefined;
  await until(() => app.log.includes("working on"));
  t.expect(await (await order.send(1)).result()).toBe(undefined);
});

test("with reload, a refused sync does not end the worker", async (t) => {
  const old = appWith();
  await old.job("before", nothing).send();
  await old.sync();
  const app = appWith({}, old.name);
  const after = app.job("after", () => 7);
  await t.expect(app.sync()).rejects.toMatchObject({ code: "confirmation_needed" });
  await working(t, app, { reload: true });
  t.expect(app.log).toMatch(/starts without a sync.*before/);
  t.expect(await (await after.send()).result()).toBe(7);
});

test("create gives the defaults of an App without results, except to a temporary queue", async ({ expect }) => {
  const create = async (settings) => (await client.queue(newApp().name).create(settings)).details();
  expect(await create()).toMatchObject({ maxAttempts: 20, maxRetryDelay: 3600, maxLength: 1e6, keepFinished: 0, tags: {} });
  expect(await create({ maxAttempts: 0 })).toMatchObject({ maxAttempts: 0 });
  expect(await create({ deleteWhenIdle: 600 })).toMatchObject({ maxAttempts: 0, maxLength: 10_000 });
});

test("small API keys work after export and apply", async (t) => {
  const keyThatCan = await nodeWithKeys(t);
  const operator = await keyThatCan("manage shop.*");
  const { app, name, mail } = shop("shop", operator);
  const sender = shop(name, await keyThatCan(`send ${name}.order`, `send ${name}.paid`));
  const worker = shop(name, await keyThatCan(`send ${name}.*`, `receive ${name}.*`));
  await t.expect(sender.order.send(1)).rejects.toThrow("export");
  await t.expect(worker.app.work()).rejects.toThrow("export");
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
  await t.expect(narrow.work()).rejects.toThrow("receive shop.mail");
  await working(t, narrow, { only: ["report"] });
  t.expect(await (await worker.report.send()).result({ timeout: 20 })).toBe(1);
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
