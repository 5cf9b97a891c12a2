// Uses every SQS action with the AWS SDK for JavaScript, version 3. It compares the MD5 sums itself.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { SQS } from "@aws-sdk/client-sqs";

const prefix = process.env.QUEUE_PREFIX;
const sqs = new SQS({ endpoint: process.env.SQS_ENDPOINT, maxAttempts: 10 });

async function queues() {
  const { QueueUrl } = await sqs.createQueue({ QueueName: `${prefix}-jobs`, Attributes: { VisibilityTimeout: "40" }, tags: { team: "payments" } });
  assert.equal((await sqs.getQueueUrl({ QueueName: `${prefix}-jobs` })).QueueUrl, QueueUrl);
  await assert.rejects(sqs.getQueueUrl({ QueueName: "missing" }), { name: "QueueDoesNotExist" });
  assert.deepEqual((await sqs.listQueues({ QueueNamePrefix: `${prefix}-j` })).QueueUrls, [QueueUrl]);
  await sqs.setQueueAttributes({ QueueUrl, Attributes: { VisibilityTimeout: "50" } });
  const { Attributes } = await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ["All"] });
  assert.equal(Attributes.VisibilityTimeout, "50");
  await sqs.tagQueue({ QueueUrl, Tags: { stage: "test" } });
  await sqs.untagQueue({ QueueUrl, TagKeys: ["team"] });
  assert.deepEqual((await sqs.listQueueTags({ QueueUrl })).Tags, { stage: "test" });
  await sqs.addPermission({ QueueUrl, Label: "send", AWSAccountIds: ["123456789012"], Actions: ["SendMessage"] });
  await sqs.removePermission({ QueueUrl, Label: "send" });
  return QueueUrl;
}

async function messages(QueueUrl) {
  const MessageAttributes = {
    text: { DataType: "String", StringValue: "é <&>" },
    number: { DataType: "Number", StringValue: "5" },
    bytes: { DataType: "Binary", BinaryValue: new Uint8Array([0, 1, 255]) },
  };
  const sent = await sqs.sendMessage({ QueueUrl, MessageBody: "line 1\r\nline 2 🐇", MessageAttributes });
  const { Messages } = await sqs.receiveMessage({
    QueueUrl, WaitTimeSeconds: 5, MessageSystemAttributeNames: ["All"], MessageAttributeNames: ["All"],
  });
  assert.equal(Messages[0].MessageId, sent.MessageId);
  assert.equal(Messages[0].Body, "line 1\r\nline 2 🐇");
  assert.deepEqual(Messages[0].MessageAttributes, MessageAttributes);
  const { ReceiptHandle } = Messages[0];
  await sqs.changeMessageVisibility({ QueueUrl, ReceiptHandle, VisibilityTimeout: 60 });
  await sqs.deleteMessage({ QueueUrl, ReceiptHandle });
  await assert.rejects(sqs.deleteMessage({ QueueUrl, ReceiptHandle: "garbage" }), { name: "ReceiptHandleIsInvalid" });
  assert.equal((await sqs.receiveMessage({ QueueUrl })).Messages, undefined);

  const Entries = Array.from({ length: 10 }, (_, n) => ({ Id: `${n}`, MessageBody: `job ${n}` }));
  assert.equal((await sqs.sendMessageBatch({ QueueUrl, Entries })).Successful.length, 10);
  const received = (await sqs.receiveMessage({ QueueUrl, MaxNumberOfMessages: 10 })).Messages.map((m, n) => ({ Id: `${n}`, ReceiptHandle: m.ReceiptHandle }));
  const changes = received.map((e) => ({ ...e, VisibilityTimeout: 60 }));
  assert.equal((await sqs.changeMessageVisibilityBatch({ QueueUrl, Entries: changes })).Successful.length, 10);
  assert.equal((await sqs.deleteMessageBatch({ QueueUrl, Entries: received })).Successful.length, 10);
  await sqs.purgeQueue({ QueueUrl });
}

async function deadLetters(QueueUrl) {
  const dead = (await sqs.createQueue({ QueueName: `${prefix}-dead` })).QueueUrl;
  const { QueueArn } = (await sqs.getQueueAttributes({ QueueUrl: dead, AttributeNames: ["QueueArn"] })).Attributes;
  const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: QueueArn, maxReceiveCount: 1 });
  await sqs.setQueueAttributes({ QueueUrl, Attributes: { RedrivePolicy } });
  assert.deepEqual((await sqs.listDeadLetterSourceQueues({ QueueUrl: dead })).queueUrls, [QueueUrl]);
  const sent = await sqs.sendMessage({ QueueUrl, MessageBody: "poison" });
  const [{ ReceiptHandle }] = (await sqs.receiveMessage({ QueueUrl, WaitTimeSeconds: 5 })).Messages;
  await sqs.changeMessageVisibility({ QueueUrl, ReceiptHandle, VisibilityTimeout: 0 });
  const { TaskHandle } = await sqs.startMessageMoveTask({ SourceArn: QueueArn });
  const [back] = (await sqs.receiveMessage({ QueueUrl, WaitTimeSeconds: 20 })).Messages;
  assert.equal(back.MessageId, sent.MessageId);
  assert.equal((await sqs.listMessageMoveTasks({ SourceArn: QueueArn })).Results.length, 1);
  await sqs.cancelMessageMoveTask({ TaskHandle });
  await sqs.deleteQueue({ QueueUrl: dead });
}

// Sends to a FIFO queue while the leader dies. The SDK retries, and no message is lost, doubled or out of order.
async function leaderDies() {
  const { QueueUrl } = await sqs.createQueue({ QueueName: `${prefix}.fifo`, Attributes: { FifoQueue: "true" } });
  for (let n = 0; n < 300; n++) {
    if (n === 100) writeFileSync(process.env.KILL_LEADER, "");
    await sqs.sendMessage({ QueueUrl, MessageBody: `${n}`, MessageGroupId: "g", MessageDeduplicationId: `${n}` });
  }
  const seen = [];
  while (seen.length < 300) {
    const { Messages = [] } = await sqs.receiveMessage({ QueueUrl, MaxNumberOfMessages: 10, WaitTimeSeconds: 5 });
    for (const m of Messages) {
      seen.push(Number(m.Body));
      await sqs.deleteMessage({ QueueUrl, ReceiptHandle: m.ReceiptHandle });
    }
  }
  assert.deepEqual(seen, Array.from({ length: 300 }, (_, n) => n));
  await sqs.deleteQueue({ QueueUrl });
}

const url = await queues();
await messages(url);
await deadLetters(url);
await leaderDies();
await sqs.deleteQueue({ QueueUrl: url });
console.log("    AWS SDK for JavaScript passed");
