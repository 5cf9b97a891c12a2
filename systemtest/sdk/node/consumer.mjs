// Runs jobs with sqs-consumer while the leader dies. One job fails once, and one outlasts its visibility timeout.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { SQS } from "@aws-sdk/client-sqs";
import { Consumer } from "sqs-consumer";

const jobs = 200, failing = "3", long = "15";
const sqs = new SQS({ endpoint: process.env.SQS_ENDPOINT, maxAttempts: 10 });
const { QueueUrl } = await sqs.createQueue({ QueueName: `${process.env.QUEUE_PREFIX}-jobs` });
for (let n = 0; n < jobs; n++) await sqs.sendMessage({ QueueUrl, MessageBody: `${n}` });

const runs = {}, done = new Set();
const consumer = Consumer.create({
  sqs, queueUrl: QueueUrl, batchSize: 10, visibilityTimeout: 4, heartbeatInterval: 1, terminateVisibilityTimeout: true,
  async handleMessage(message) {
    runs[message.Body] = (runs[message.Body] ?? 0) + 1;
    if (message.Body === failing && runs[failing] === 1) throw new Error("the first attempt fails");
    if (message.Body === long) await setTimeout(5000);
    if (message.Body === "50") writeFileSync(process.env.KILL_LEADER, "");
    return message;
  },
});
await new Promise((resolve, reject) => {
  // A heartbeat can arrive after the delete of its message. Amazon SQS rejects it, too.
  consumer.on("error", (error) => error.message.includes("Message does not exist") || reject(error));
  consumer.on("message_processed", (message) => done.add(message.Body).size === jobs && resolve());
  consumer.start();
});
consumer.stop({ abort: true });
assert.deepEqual([runs[failing], runs[long]], [2, 1]);
console.log("    sqs-consumer passed");
