// guide.test.mjs compiles this file, but does not run it.

import { Client } from "fastqueue";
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

await client.queue("untyped").send({ any: ["thing"] });
await client.queue("text", { text: true }).work(async (job) => job.data.toUpperCase());
await client.queue("text", { text: true }).work(async (job) => console.log(job.data));
