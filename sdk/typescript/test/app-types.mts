// guide.test.mjs compiles this file. It never runs.

import { App, type Dead, type DurableJob, deadOf, GiveUp, type Job, type JobHandle, type StoppedError, type WorkflowJob } from "fastqueue";
import { recording, run, runBatch } from "fastqueue/testing";
import { z } from "zod";

const app = new App("a");
const Doc = z.object({ id: z.number(), at: z.string().transform((text) => new Date(text)) });
const doc = { id: 1, at: "" };
const ready = app.topic("ready", { payload: Doc, key: (data) => data.at, deduplicationWindow: 60 });
const report = app.job("report", { payload: deadOf(Doc) }, (job) => job.data.payload.at.getTime());
const any = app.job("any", (job: Job<Dead>) => job.data.error);
const mail = app.job("mail", { on: [ready], onDead: report }, async (job) => job.data.at.getTime());
const size = app.job("size", { key: (text) => text.trim(), debounce: 1, onDead: any }, (job: Job<string>) => job.data.length);
const bare = app.job("bare", { cron: "* * * * *" }, () => {});
const remote = app.remote<string, number>("remote");
const module = app.job<string, number>("module", "/module.js");
const typed = app.job("typed", { payload: z.number(), result: Doc }, (job) => ({ id: job.data, at: "" }));
app.job("plain", { on: [app.topic<string>("texts")] }, (job) => job.data.trim());
app.job("annotated", { payload: z.string().transform(Number) }, (job: Job<number>) => job.data.toFixed());
app.job("loop", async (job: Job<string>) => {
  job satisfies DurableJob<string> & WorkflowJob<string>;
  await job.waitAny([job.turnId], 1);
  // @ts-expect-error: a restart takes a payload
  await job.restart(1);
  return job.restart(job.data);
});
// @ts-expect-error: there is no such option
new App("b", { edition: 2 });

await bare.send();
(await (await mail.send(doc)).result()) satisfies number;
(await typed.job(1).result()).at satisfies Date;
(await run(size, "a")).result satisfies number | undefined;
app.job("parent", async (job) => {
  job.send(bare, null);
  job.send(ready, doc);
  (await job.call("a", remote, "a")) satisfies number;
  (await job.callMany("b", module, [{ data: "a" }])) satisfies number[];
  // @ts-expect-error
  job.send(ready, { id: 1 });
  // @ts-expect-error
  await job.call("c", size, 1);
  // @ts-expect-error
  await job.callMany("d", mail, [{ data: "a" }]);
});
// @ts-expect-error
await size.send();
// @ts-expect-error
await bare.send(1);
// @ts-expect-error
await mail.sendMany([{ data: { id: "1", at: "" } }]);
// @ts-expect-error
await run(size, 1);
// @ts-expect-error
app.job("a", { cron: "* * * * *" }, (job: Job<string>) => job.data);
// @ts-expect-error
app.job("a", { payload: z.string(), onDead: report }, () => {});
// @ts-expect-error
app.job("a", { payload: z.string(), on: [ready] }, () => {});
// @ts-expect-error
app.job("a", { result: Doc }, () => ({ id: 1 }));
// @ts-expect-error
app.job("a", { maxAtempts: 1 }, () => {});
app.job("saga", async (job) => {
  (await job.step("a", () => 1, { onRollback: [size, job.turnId] })) satisfies number;
  (await job.step<number>("b", () => 1, { onRollback: [bare, null], commit: true })) satisfies number;
  (await job.call("c", remote, "a", { onRollback: [mail, doc] })) satisfies number;
  (await job.callMany("d", remote, [], { onRollback: ["plain", 1] })) satisfies number[];
  // @ts-expect-error
  await job.step("e", () => 1, { onRollback: [size, 1] });
  // @ts-expect-error
  await job.step("f", () => doc, { result: Doc, onRollback: [mail, { id: 1 }] });
  // @ts-expect-error
  await job.call("g", remote, "a", { onRollback: [typed, "a"] });
  // @ts-expect-error
  await job.callMany("h", remote, [], { onRollback: [size.queue, 1] });
});
declare const stop: StoppedError;
stop.results satisfies unknown[];
declare const running: JobHandle;
running.cancel.bind(running) satisfies (event: { type: string }) => unknown;

new App("b", { lifespan: async () => async () => {} });
new App("b", { lifespan: () => {} });
(await recording(() => size.send("a"))).of(size) satisfies string[];
// @ts-expect-error
await size.sendToOutbox({ query: async () => {} }, 1);

const lengths = app.batch("lengths", { size: 9, payload: z.string() }, async (jobs) => jobs.map((job) => job.data.length || new GiveUp()));
(await (await lengths.send("a")).result()) satisfies number;
(await runBatch(lengths, ["a"]))[0]?.result satisfies number | undefined;
await app.batch("insert", { size: 9, middleware: [] }, async (_jobs: Job<number>[]) => {}).send(1);
(
  await app
    .batch("docs", { size: 9, result: Doc }, () => [doc, new Error()])
    .job(1)
    .result()
).at satisfies Date;
// @ts-expect-error
app.batch("wrong", { size: 9, result: Doc }, () => [1]);
// @ts-expect-error
app.batch("count", { size: 9 }, async (jobs) => jobs.length);

const total = app.define<{ items: string[] }, number>("total").handle((job) => job.data.items.length);
(await (await total.send({ items: [] })).result()) satisfies number;
// @ts-expect-error: the handler must return a number
total.handle(() => "1");
const label = app.define("label", { payload: z.object({ id: z.number() }), result: z.string() });
label.handle((job) => job.data.id.toFixed());
// @ts-expect-error: the schema wants a string
label.handle((job) => job.data.id);
// @ts-expect-error: a string is no transaction
label.job(1).viaOutbox("tx");
await label
  .job(1)
  .viaOutbox({ query: async () => {} })
  .signal("approval", true);
// @ts-expect-error: a row cannot name an ID
label.queue.job("id").viaOutbox({ query: async () => {} });
const api = app.limiter("api", { maxLeased: 2 });
app.job("member", { limitedBy: api }, () => {});
app.job("guest", { limitedBy: "apis.openai" }, () => {});
// @ts-expect-error: a job is no limiter
app.job("wrong", { limitedBy: label }, () => {});
// @ts-expect-error: a limiter has only limits and tags
app.limiter("other", { maxAttempts: 2 });

await label.scheduleFor(17, "0 9 * * *", { id: 17 }, { timeZone: "Asia/Tokyo" });
// @ts-expect-error: a schedule has the payload of its job type
await label.scheduleFor(17, "0 9 * * *", "17");
for await (const schedule of label.schedules({ id: 17 })) schedule.data.id satisfies number;
