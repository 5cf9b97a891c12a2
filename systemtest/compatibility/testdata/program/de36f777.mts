// Uses the library as a user's program does. Never adapt it to a later version.
// The argument is the program of the node.

import assert from "node:assert/strict";
import { type Client, isFailure, type Job, Worker } from "fastqueue";
import { run, startNode } from "fastqueue/testing";

async function useWorkflow(client: Client): Promise<void> {
  const orders = await client.queue<string[], string>("orders").create({ maxAttempts: 1 });
  const prices = await client.queue<string, number>("prices").create({ maxAttempts: 1 });
  let charges = 0;

  async function fulfil(job: Job<string[]>): Promise<string> {
    const payment: number = await job.step("charge", () => 17 + charges++);
    const items = job.data.map((data) => ({ data }));
    const amounts: number[] = await job.callMany("prices", prices, items);
    const approver = await job.waitFor<string>("approval", 3600);
    try {
      await job.step("ship", () => Promise.reject(new Error("sold out")), { attempts: 1 });
    } catch (error) {
      if (!isFailure(error)) throw error;
      return `refund ${payment} ${amounts} ${approver}`;
    }
    return "shipped";
  }

  const price = (job: Job<string>) => job.data.length;
  const order = await orders.send(["lamp", "chair"], { keep: 600 });
  await new Worker({ untilEmpty: true }).add(orders, fulfil).add(prices, price).run();
  assert.equal((await order.status()).waiting?.name, "approval");
  await order.signal("approval", "ada");
  await orders.work(fulfil, { untilEmpty: true });
  assert.equal(await order.result({ timeout: 30 }), "refund 17 4,5 ada");
  assert.equal(charges, 1);
}

async function useTopicAndReplacement(client: Client): Promise<void> {
  const paid = await client.queue<string>("paid").create({ topic: true });
  const invoices = await client.queue("invoices").create({ topics: [paid], deleteWhenIdle: 600 });
  await paid.send("order");
  for (const data of ["old", "new"]) await invoices.send(data, { key: "k", ifExists: "replace" });
  const seen: string[] = [];
  await invoices.work((job) => void seen.push(`${job.data} ${job.topic}`), { untilEmpty: true });
  assert.deepEqual(seen, ["order paid", "new undefined"]);
}

async function review(job: Job<string>): Promise<string> {
  await job.wait("pause", 3600);
  return job.waitFor<string>("review", 3600);
}

setTimeout(() => assert.fail("the program hangs"), 120_000).unref();
const node = await startNode({ program: process.argv[2] });
await useWorkflow(node.client);
await useTopicAndReplacement(node.client);
node.client.close();
await node.stop();
assert.equal((await run(review, "draft", { signals: { review: ["ada"] } })).result, "ada");
console.log(import.meta.resolve("fastqueue"));
