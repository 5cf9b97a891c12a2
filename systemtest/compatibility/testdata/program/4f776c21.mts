// Uses the library as a user's program does. Never adapt it to a later version.
// The argument is the program of the node.

import assert from "node:assert/strict";
import { App, type Client, type Job, StoppedError, type WorkflowJob } from "fastqueue";
import { startNode } from "fastqueue/testing";

async function useApp(client: Client): Promise<void> {
  const app = new App("shop", { client, maxAttempts: 1 });
  const price = app.job("price", {}, (job: Job<string>) => job.data.length);
  const checkout = app.job<string, string>("checkout", { key: (item) => item, ifExists: "once" }, async (job) => {
    const amount: number = await job.call("price", price, job.data, { timeout: 3600 });
    try {
      return (await job.waitAny(["approve", "reject"], 3600)).name;
    } catch (error) {
      if (!(error instanceof StoppedError)) throw error;
      return job.step("refund", () => `refund ${amount} ${error.reason}`, { timeout: 30 });
    }
  });

  assert.notEqual((await app.sync()).length, 0);
  const [lamp, chair] = await Promise.all([checkout.send("lamp"), checkout.send("chair")]);
  await app.work({ untilEmpty: true });
  await checkout.job("lamp").stop("customer");
  await chair.signal("reject", "ada");
  await app.work({ untilEmpty: true });
  assert.equal(await lamp.result({ timeout: 30 }), "refund 4 customer");
  assert.equal(await chair.result({ timeout: 30 }), "reject");
  assert.equal((await checkout.send("lamp")).id, lamp.id);
}

async function add(job: WorkflowJob<number>): Promise<number> {
  if (job.data >= 7) return job.data;
  return job.restart(job.data + (await job.waitFor<number>("message", 3600)));
}

async function useCart(client: Client): Promise<void> {
  const carts = await client.queue<number, number>("carts").create({ workflow: true, keepFinished: 600 });
  const send = (amount: number) => carts.send(amount, { key: "ada", ifExists: "signal" });
  const sent = await Promise.all([1, 2, 4].map(send));
  await carts.work(add, { untilEmpty: true });
  for (const one of sent) assert.equal(await one.result({ timeout: 30 }), 7);
}

setTimeout(() => assert.fail("the program hangs"), 120_000).unref();
const node = await startNode({ program: process.argv[2] });
await useApp(node.client);
await useCart(node.client);
node.client.close();
await node.stop();
console.log(import.meta.resolve("fastqueue"));
