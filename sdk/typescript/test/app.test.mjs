// Declaring, sending and running the jobs of an App.

import { test } from "vitest";
import { App, deadOf, GiveUp } from "../dist/index.js";
import { run } from "../dist/testing.js";
import { cron, Doc, doc, newApp, nothing, working } from "./app-helpers.mjs";
import { client, failure, node, startProcess, until } from "./helpers.mjs";
import handler from "./modules/app-job.mjs";

const key = (data) => data.id;
const group = (data) => data.customer;
const module = new URL("./modules/app-job.mjs", import.meta.url);

test.for([
  [{ maxAtempts: 1 }, "Did you mean maxAttempts?"],
  [{ if_exists: "once" }, "Did you mean ifExists?"],
  [{ maxAttempts: "3" }, "maxAttempts must be a whole number"],
  [{ key: "id" }, "key must be a function"],
  [{ key }, /"once".*"ignore".*"replace"/],
  [{ key, ifExists: "skip" }, "ifExists must be"],
  [{ debounce: 3 }, "need a key"],
  [{ key, debounce: 3, ifExists: "once" }, "Remove one"],
  [{ key, debounce: 3, fifo: true }, "FIFO"],
  [{ on: ["a.b"], group }, "on excludes"],
  [{ on: "a.b" }, "on must be an array"],
  [{ onDead: "a.b" }, "a job from app.job"],
  [{ cron, payload: Doc }, "cron sends no payload"],
  [{ cron, fifo: true }, "cron excludes"],
  [{ cron, group }, "cron excludes"],
  [{ deleteWhenIdle: 60 }, "no option deleteWhenIdle"],
  [{ timeZone: "UTC" }, "needs cron"],
  [{ cron: "CRON_TZ=Asia/Tokyo 0 9 * * *", timeZone: "UTC" }, "zone Asia/Tokyo, but timeZone is UTC"],
  [{ cron: "0 9 * * mon Asia/Tokyo", timeZone: "UTC" }, "zone Asia/Tokyo, but timeZone is UTC"],
  [{ processes: 2 }, "as a module"],
])("the declaration rejects %o", ([options, text], t) => {
  t.expect(() => new App("a").job("b", options, nothing)).toThrow(text);
});

test("names are checked, and jobs override the defaults of their App", async (t) => {
  const app = new App("a", { client, maxAttempts: 2, maxLength: 5, concurrency: 3 });
  app.job("mail", { maxAttempts: 3, processes: 2 }, module);
  t.expect(JSON.parse(app.export()).queues).toMatchObject([{ max_attempts: 3, max_length: 5 }]);
  t.expect(() => app.topic("mail")).toThrow("a.mail is declared twice");
  for (const name of ["", "a b", "a.b", "x".repeat(79)]) t.expect(() => app.job(name, nothing)).toThrow("not valid");
  await t.expect(app.work({ only: ["mails"] })).rejects.toThrow("Did you mean mail?");
});

test("sends create the queues, and workers run children, topics and onDead", async (t) => {
  const app = newApp();
  const seen = {};
  const note = (name) => (job) => void Object.assign(seen, { [name]: [job.data, job.group] });
  const ready = app.topic("ready", { payload: Doc, key, group, deduplicationWindow: 60 });
  const report = app.job("report", { payload: deadOf(Doc) }, note("dead"));
  const mail = app.job("mail", { on: [ready], onDead: report }, () => new GiveUp("no address"));
  const embed = app.job("embed", { key, debounce: 900, group }, (job) => `${job.group} ${job.key}`);
  const bare = app.job("bare", note("bare"));
  const ingest = app.job("ingest", { payload: Doc, key, ifExists: "once" }, async (job) => {
    await job.step("tell", () => job.send(ready, job.data));
    await job.call("bare", bare);
    return job.callMany("embed", embed, [{ data: doc }, { data: doc, group: "own" }]);
  });
  const sent = await ingest.sendMany([{ data: doc }, { data: doc }].values());
  t.expect(sent.map((job) => job.duplicate)).toEqual([false, true]);
  await working(t, app);
  t.expect(await ingest.job(1).result()).toEqual(["acme undefined", "own undefined"]);
  const [dead, customer] = await until(() => seen.dead);
  t.expect([dead, customer]).toMatchObject([{ payload: doc, queue: mail.name, error: "no address" }, "acme"]);
  t.expect((await mail.queue.job(dead.id).status()).state).toBe("dead");
  t.expect(seen.bare[0]).toBe(null);
  t.expect(app.log).toContain("has failed: no address");

  const first = await embed.send(doc);
  t.expect(await (await embed.send(doc, { delay: 0 })).result()).toBe("acme 1");
  t.expect((await first.status()).state).toBe("cancelled");
  await t.expect(ingest.send({})).rejects.toThrow("does not match its schema: id");
  await t.expect(embed.send({ ...doc, id: "" })).rejects.toThrow("must be an integer or a string");
});

test.for([handler, module])("a wrong payload is retried, and a result without a JSON form is not saved: %#", async (given, t) => {
  const app = newApp();
  const next = app.job("next", (job) => job.data);
  const first = app.job("first", { payload: Doc, retryDelay: 7200 }, given);
  const parent = app.job("parent", (job) => job.call("child", first, doc));
  await working(t, app);
  const wrong = await client.queue(first.name).send({ id: "x" });
  await until(async () => (await wrong.status()).reason);
  t.expect(await wrong.status()).toMatchObject({ state: "delayed", reason: t.expect.stringContaining("schema: id") });
  await t.expect((await first.send(doc)).result()).rejects.toThrow("is done, but its result was not saved");
  t.expect(await next.job(1).result()).toBe(1);
  await t.expect((await parent.send()).result()).rejects.toThrow("contains a BigInt");
});

test("a module that cannot be imported ends the worker, and its job stays", async (t) => {
  const app = newApp();
  const job = await app.job("a", new URL("./missing.mjs", module)).send();
  await t.expect(app.work()).rejects.toThrow("missing.mjs cannot be imported");
  t.expect(await job.status()).toMatchObject({ state: "ready", attempts: 0 });
});

test("run takes declared jobs, and needs no client", async (t) => {
  const app = new App("a");
  const labels = app.job("labels", { key, group, debounce: 1 }, (job) => [job.queue, job.key, job.group]);
  t.expect((await run(labels, doc)).result).toEqual(["a.labels", "1", "acme"]);
  t.expect((await run(app.job("module", module), doc)).followUps).toEqual([{ queue: "a.next", data: 1, key: "1", once: true }]);
  t.expect((await run(app.job("typed", { result: Doc }, nothing))).state).toBe("dead");
  const report = app.job("report", { payload: deadOf(Doc) }, (job) => job.data.error);
  t.expect((await run(report, { payload: doc, id: "1", queue: "q", error: "why" })).result).toBe("why");
  t.expect((await failure(run(report, doc))).code).toBe("invalid_payload");
});

test.for([
  [{ VITEST: "true" }, ""],
  [{ JEST_WORKER_ID: "1" }, ""],
  [{}, 'require("node:test");'],
])("a test reaches only the node of bindApps: %o %s", async ([env, prelude], t) => {
  const code = `${prelude}
    const job = new (require("./dist/commonjs").App)("${newApp().name}").job("a", () => {});
    const send = () => job.send().then(() => console.log("sent"), (error) => console.log(error.message));
    send().then(() => {
      const unbind = require("./dist/commonjs/testing").bindApps(${JSON.stringify(node)});
      send().then(unbind).then(send);
    });`;
  const program = startProcess(t, ["-e", code], { env });
  await program.succeeds();
  t.expect(program.stdout).toMatch(/bindApps.*\nsent\n.*bindApps/);
});

test("a key needs a rule, and a cron job has one", async (t) => {
  const app = newApp();
  t.expect(() => app.topic("topic", { key })).toThrow("key needs deduplicationWindow");
  const bill = app.job("bill", { cron }, (job) => job.key);
  await t.expect(bill.send(null, { key: "k" })).rejects.toThrow("needs ifExists");
  t.expect((await run(bill, null, { key: "k" })).result).toBe("k");
  const sent = await bill.sendMany([{ data: null }, { data: null }, { data: 1 }, { data: null, key: "k", ifExists: "ignore" }]);
  t.expect(sent.map((job) => job.duplicate)).toEqual([false, true, false, false]);
});

test("run takes a function that has a field kind", async (t) => {
  const marked = Object.assign((job) => job.data, { kind: "job" });
  t.expect((await run(marked, 1)).result).toBe(1);
});
