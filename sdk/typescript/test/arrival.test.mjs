// A value arrives as it was sent, or is rejected.

import { test } from "vitest";
import { z } from "zod";
import { client, failure, newQueue, startWorker } from "./helpers.mjs";

test("the empty text is a result", async (t) => {
  const queue = await newQueue({}, { text: true });
  startWorker(t, queue, () => "");
  const job = await queue.send("blank page");
  t.expect(await job.result()).toBe("");
  const optional = client.queue(queue.name, { text: true, result: z.string().min(1).optional() });
  t.expect(await optional.job(job.id).result()).toBe(undefined);
});

test("a missing result must match the schema", async (t) => {
  const [strict, optional] = [await newQueue({}, { result: z.string() }), await newQueue({}, { result: z.string().optional() })];
  for (const queue of [strict, optional]) startWorker(t, queue, () => {});
  t.expect((await failure((await strict.send(1)).result())).reason).toMatch(/^invalid_result/);
  const job = await optional.send(1);
  t.expect(await job.result()).toBe(undefined);
  t.expect((await failure(client.queue(optional.name, { result: z.string() }).job(job.id).result())).code).toBe("invalid_result");
});

test("numbers of other languages keep their digits, or the job is dead", async (t) => {
  const queue = await newQueue();
  const other = client.queue(queue.name, { text: true });
  startWorker(t, queue, (job) => job.data);
  for (const text of ["9007199254740993", '{"a":["\\\\",-1234567890123456789]}', "[1e999]", '{"a":\n-1.5E+999}', "[0, 9007199254740993]"]) {
    t.expect((await failure((await other.send(text)).result())).reason).toMatch(/^invalid_payload: .*JavaScript would change/);
  }
  const fine = [2 ** 53, 2 ** 60, 1e20, 1e300, 0.1 + 0.2, '" 9007199254740993'];
  t.expect(await (await queue.send(fine)).result()).toEqual(fine);
});

test("a huge number that nobody reads fails no job", async (t) => {
  const queue = await newQueue();
  startWorker(t, queue, ({ data }) => {
    data.id = data.idText;
    return data.id;
  });
  const body = '{"sentNs":1798370000123456789,"id":9007199254740993,"idText":"9007199254740993"}';
  t.expect(await (await client.queue(queue.name, { text: true }).send(body)).result()).toBe('"9007199254740993"');
});

test("status has all errors, and the last one as the reason", async (t) => {
  const queue = await newQueue({ maxAttempts: 2, retryDelay: 0 });
  const job = await queue.send(1);
  t.expect(await job.status()).toMatchObject({ errors: [], reason: undefined });
  startWorker(t, queue, ({ attempt }) => Promise.reject(`attempt ${attempt}`));
  await failure(job.result());
  t.expect(await job.status()).toMatchObject({ errors: ["attempt 1", "attempt 2"], reason: "attempt 2" });
});
