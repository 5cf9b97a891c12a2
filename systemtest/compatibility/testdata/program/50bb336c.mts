// Uses the library as a user's program does. Never adapt it to a later version.
// The argument is the program of the node.

import assert from "node:assert/strict";
import { App, type Client, type DurableJob, type Job, RetryAfter } from "fastqueue";
import { startNode } from "fastqueue/testing";

async function useRollback(client: Client): Promise<void> {
  const app = new App("shop", { client });
  const refunded: string[] = [];
  const refund = app.batch("refund", { size: 10, wait: 0.1 }, (jobs: readonly Job<string>[]) => {
    refunded.push(...jobs.map((job) => job.data));
  });
  const checkout = app.job("checkout", async (job: DurableJob<string>) => {
    await job.step("charge", () => 1, { onRollback: [refund, job.data] });
    await job.waitFor("approval", 3600);
    await job.step("ship", () => 2, { commit: true });
    return job.turnId;
  });

  await app.sync();
  const [lamp, chair] = await Promise.all([checkout.send("lamp"), checkout.send("chair")]);
  await app.work({ untilEmpty: true });
  await lamp.stop("customer");
  await chair.signal("approval", "ada");
  await app.work({ untilEmpty: true });
  assert.equal(await chair.result({ timeout: 30 }), chair.id);
  assert.deepEqual(refunded, ["lamp"]);
}

async function usePause(client: Client): Promise<void> {
  const calls = await client.queue<string>("calls").create();
  const called: string[] = [];
  const limited = (job: Job<string>): never => {
    called.push(job.data);
    throw new RetryAfter(3600, { pause: "group" });
  };
  for (const group of ["ada", "bob"]) {
    await calls.send(group, { group });
    await calls.work(limited, { untilEmpty: true });
  }
  assert.deepEqual(called, ["ada", "bob"]);
  assert.equal((await calls.details()).pausedGroups, 2);
}

setTimeout(() => assert.fail("the program hangs"), 120_000).unref();
const node = await startNode({ program: process.argv[2] });
await useRollback(node.client);
await usePause(node.client);
node.client.close();
await node.stop();
console.log(import.meta.resolve("fastqueue"));
