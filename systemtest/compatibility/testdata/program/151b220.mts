// Uses the library as a user's program does. Never adapt it to a later version. The argument is the program of the node.

import assert from "node:assert/strict";
import { once } from "node:events";
import * as fastqueue from "fastqueue";
import { startNode } from "fastqueue/testing";
import { z } from "zod";

const wait: fastqueue.WaitOptions = { timeout: 30 };

async function produce(client: fastqueue.Client): Promise<void> {
  const queue = await client.queue("small", { text: true }).create({ maxLength: 3, deduplicationWindow: 0 });
  const first: fastqueue.JobHandle<string> = await queue.send("a", { delay: 3600, key: "a" });
  assert((await queue.send("a", { at: new Date(Date.now() + 3600_000), key: "a" })).duplicate);
  assert.equal((await queue.job(first.id).status()).state, "delayed");
  assert.equal((await queue.sendMany(new Set([{ data: "b" }, { data: "c", priority: 9 }]), { group: "shop" })).length, 2);
  await assert.rejects(queue.send("d"), { name: "QueueFullError", code: "queue_full", outcome: "not_applied" });
  assert(await queue.job({ key: "a" }).cancel());
  assert.equal((await queue.details()).ready, 2);
  await queue.schedule("report", "15 2 29 2 *", "e", { timeZone: "Europe/Berlin" });
  assert(await queue.unschedule("report"));
  assert(await queue.delete());
  await assert.rejects(queue.details(), fastqueue.NotFoundError);
}

async function work(client: fastqueue.Client): Promise<void> {
  const images = await client.queue("images", { payload: z.object({ name: z.string() }), result: z.number() }).create({ maxAttempts: 2 });
  const stop = new AbortController();
  let counts: fastqueue.SetCounts | undefined;

  function handle(job: fastqueue.Job<{ name: string }>): number {
    job.progress("begun");
    if (job.data.name === "bad") throw new fastqueue.GiveUp("invalid: no image");
    if (job.data.name === "parent") {
      if (job.attempt === 1) throw new fastqueue.RetryAfter(0, "busy");
      assert.deepEqual([job.queue, job.group, job.key, job.attributes.kind], ["images", "shop", "p", "png"]);
      job.send(images, { name: "child" }, { set: job.set });
    }
    if (job.data.name === "summary") {
      counts = job.setCounts;
      stop.abort();
    }
    return job.data.name.length;
  }

  const set = await images.createSet("import", { name: "summary" });
  const parent = await images.send({ name: "parent" }, { keep: 600, set, group: "shop", key: "p", attributes: { kind: "png" } });
  const bad = await images.send({ name: "bad" }, { keep: 600, set: "import" });
  assert.equal((await set.seal()).open, 2);
  await assert.rejects(parent.result({ timeout: 0.01 }), fastqueue.WaitTimeoutError);
  await images.work(handle, { concurrency: 2, visibilityTimeout: 30, timeLimit: 60, drainTime: 30, signal: stop.signal });
  assert.deepEqual([counts?.total, counts?.done, counts?.dead], [3, 2, 1]);
  assert.equal((await parent.result(wait)) satisfies number, 6);
  assert.equal((await parent.status()).attempts, 2);
  await assert.rejects(bad.result(wait), { name: "JobFailedError", state: "dead", reason: "invalid: no image" });
  assert.equal((await client.set("import").wait(wait)).status, "ended");
  assert(await set.delete({ cancel: true }));
}

/** Cancels a job while it runs. */
async function cancel(client: fastqueue.Client): Promise<void> {
  const queue = await client.queue<string, void>("endless").create({ keepFinished: 600 });
  const endless = await queue.send("a");
  const stop = new AbortController();
  const handle = async (job: fastqueue.Job<string>) => {
    await Promise.all([once(job.signal, "abort"), endless.cancel()]);
    stop.abort();
  };
  await queue.work(handle, { visibilityTimeout: 3, signal: stop.signal });
  assert.equal((await endless.status()).state, "cancelled");
}

setTimeout(() => assert.fail("the program hangs"), 120_000).unref();
const node = await startNode({ program: process.argv[2] });
await produce(node.client);
await work(new fastqueue.Client({ url: [node.url], apiKey: node.apiKey, timeout: 10, retryTimeout: 30, logger: console }));
await cancel(node.client);
await assert.rejects(new fastqueue.Client(node.url, { apiKey: "wrong" }).queue("images").details(), fastqueue.AuthError);
node.client.close();
await node.stop();
console.log(import.meta.resolve("fastqueue"));
