// guide.test.mjs compiles this file, but does not run it.

import { Client, isFailure, type Job, Worker } from "fastqueue";
import { run } from "fastqueue/testing";
import { z } from "zod";

const client = new Client();

const typed = client.queue<{ image: string }, number>("typed");
export const size: number = await (await typed.send({ image: "a" })).result();
// @ts-expect-error: the payload has another type
await typed.send({ image: 1 });
// @ts-expect-error: the result has another type
await typed.work(async (job) => job.data.image);

const checked = client.queue("checked", {
  payload: z.object({ when: z.string().transform((text) => new Date(text)) }),
  result: z.number(),
});
await checked.send({ when: "2030-01-01" });
// @ts-expect-error: the producer gives the input of the schema
await checked.send({ when: new Date() });
await checked.work((job) => {
  job.send(typed, { image: "a" });
  // @ts-expect-error: the follow-up job has another type
  job.send(typed, { image: 1 });
  return job.data.when.getTime();
});

await typed.send({ image: "a" }, { key: "a", ifExists: "update" });
// @ts-expect-error: there is no such value
await typed.send({ image: "a" }, { key: "a", ifExists: "skip" });
for await (const member of client.set("images").jobs(typed)) member.result?.toFixed();

await client.queue("untyped").send({ any: ["thing"] });
await client.queue("text", { text: true }).work(async (job) => job.data.toUpperCase());
await client.queue("text", { text: true }).work(async (job) => console.log(job.data));

const worker = new Worker({ concurrency: 4, middleware: (_job, next) => next() });
worker.add(typed, (job) => job.data.image.length).add(checked, new URL("./handler.js", import.meta.url), { processes: 2 });
// @ts-expect-error: the result has another type
worker.add(typed, (job) => job.data.image);

export const time: number | undefined = (await run((job) => job.data.when.getTime(), { when: "2030-01-01" }, { queue: checked })).result;

type Tree = { name: string; at: Date; below: Tree[] };

export async function steps(job: Job, tree: Tree, anything: ReturnType<typeof JSON.parse>): Promise<[string, Date, number, number[]]> {
  const saved = await job.step("tree", async () => tree, { attempts: 3 });
  saved.at.getTime();
  const kept = await job.step("kept", () => ({ ids: new Set([1n]), sums: new Map([["a", { toJSON: () => "9.50" }]]) }));
  kept satisfies { ids: Set<bigint>; sums: Map<string, string> };
  (await job.step("now", () => Temporal.Now.instant())) satisfies Temporal.Instant;
  (await job.waitFor<{ at: Date }>("json", 1)).at satisfies string;
  (await job.waitFor("schema", 1, { result: z.date() })) satisfies Date;
  (await job.step("any", () => anything)).field;
  const date = await job.step("date", () => new Date(), { result: z.coerce.date() });
  (await job.waitFor<{ by: string }>("approval", Infinity)).by.toUpperCase();
  // @ts-expect-error: the timeout is required
  await job.waitFor("approval");
  // @ts-expect-error: the child has another type
  await job.call("wrong", typed, { image: 1 });
  // @ts-expect-error: a child has no key
  await job.call("key", typed, { image: "a" }, { key: "k" });
  for (const one of await job.callMany("mixed", typed, [], { returnErrors: true })) {
    // @ts-expect-error: it can be an error
    one.toFixed();
    if (!isFailure(one)) one.toFixed();
  }
  (await job.call("inferred", typed, { image: "a" })).toFixed();
  const many = await job.callMany("many", typed, [{ data: { image: "a" }, priority: 1 }]);
  return [saved.below[0].at.toJSON(), date, await job.call("one", checked, { when: "2030-01-01" }), many];
}

await checked.work(async (job) => {
  const { name, value } = await job.waitAny(["a", "b"], 60, { result: z.number(), stoppable: false });
  await job.call(name, typed, { image: value.toFixed() }, { timeout: 60, stoppable: false });
  // @ts-expect-error: one name is no list
  await job.waitAny("a", 60);
  // @ts-expect-error: a restart takes the input of the schema
  await job.restart(job.data);
  return job.restart({ when: "2030-01-01" });
});

// A user's fake can call the function of a step without arguments.
export const fakeStep: Job["step"] = async (_name: string, work: () => unknown) => work() as never;
