// The driver for systemtest/producers, whose doc.go describes it.

import { createInterface } from "node:readline";
import { performance } from "../dist/clock.js";
import { Client } from "../dist/index.js";

const client = new Client({ retryTimeout: Number(process.argv[2]) });

const toMessage = (fields) => ({
  data: fields.MessageBody,
  attributes: fields.MessageAttributes,
  delay: fields.DelaySeconds,
  at: fields.ReadyAt && new Date(fields.ReadyAt),
  priority: fields.Priority,
  group: fields.MessageGroupId,
  key: fields.MessageDeduplicationId,
  ifExists: fields.IfExists,
  keep: fields.KeepSeconds,
  set: fields.Set,
});

const toSetting = ([name, value]) => [name.replace(/_(.)/g, (_, letter) => letter.toUpperCase()), value];

const calls = {
  create: (queue, { settings }) => queue.create(Object.fromEntries(Object.entries(settings).map(toSetting))),
  send: (queue, { messages }) => {
    const { data, ...options } = toMessage(messages[0]);
    return queue.send(data, options);
  },
  batch: (queue, { messages }) => queue.sendMany(messages.map(toMessage)),
  signal: (queue, { name }) => queue.job(name).signal("go", 1),
  wait: (queue, { name }) => queue.job(name).result(),
  wait_for_set: (_, { name }) => client.set(name).wait(),
  advance: (_, { seconds }) => {
    const now = performance.now() + 1000 * seconds;
    performance.now = () => now;
  },
};

createInterface({ input: process.stdin }).on("line", async (line) => {
  const call = JSON.parse(line);
  const result = { id: call.id };
  try {
    await calls[call.call](client.queue(call.queue, { text: true }), call);
  } catch (error) {
    Object.assign(result, { error: String(error), outcome: error.outcome });
  }
  console.log(JSON.stringify(result));
});
