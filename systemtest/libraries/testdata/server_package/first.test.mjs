import assert from "node:assert/strict";
import { test } from "node:test";
import { App } from "fastqueue";
import { startNode } from "fastqueue/testing";

test("a job runs", async () => {
  const node = await startNode();
  const app = new App("hello", { client: node.client });
  const greet = app.job("greet", (job) => `Hello, ${job.data}!`);
  const stop = new AbortController();
  const worker = app.work({ signal: stop.signal });
  try {
    const job = await greet.send("Ada");
    assert.equal(await job.result({ timeout: 30 }), "Hello, Ada!");
  } finally {
    stop.abort();
    await worker.finally(node.stop);
  }
});
