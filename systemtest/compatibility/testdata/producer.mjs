// With "old", it makes calls of version 0.3. With "new", each new option must fail without an effect.

import assert from "node:assert/strict";

const { Client } = await import(process.argv[3]);
const client = new Client();
const queue = await client.queue("jobs").create({ maxAttempts: 3, keepFinished: 60 });
await queue.send(1, { key: "k", group: "g", delay: 5 });
if (process.argv[2] === "old") {
  const set = await queue.createSet("s", "last", { priority: 1 });
  await queue.sendMany([{ data: 2 }, { data: 3, keep: 5 }], { set });
  await set.seal();
  await set.delete();
  await queue.job({ key: "k" }).status();
  await queue.job({ key: "k" }).cancel();
  await queue.schedule("nightly", "0 2 1 1 *", 4, { key: "n" });
  await queue.unschedule("nightly");
} else {
  const calls = [
    () => queue.send(2, { key: "k", ifExists: "replace" }),
    () => queue.sendMany([...Array(1000).fill({ data: 1 }), { data: 2, key: "k", ifExists: "ignore" }]),
    () => queue.schedule("nightly", "0 2 1 1 *", 4, { key: "k", ifExists: "update" }),
    () => queue.job({ key: "k", ended: true }).status(),
    () => queue.job({ key: "k", ended: true }).cancel(),
    () => client.find("k"),
    () => queue.job({ key: "k" }).signal("approval", 1),
  ];
  for (const setting of [{ maxPerPeriod: 5 }, { maxPerPeriodPerGroup: 5 }, { ratePeriod: 5 }, { freshAttempts: true }]) {
    calls.push(() => client.queue("new").create(setting));
    calls.push(() => queue.update({ maxAttempts: 9, ...setting }));
  }
  for (const setting of [{ topic: true }, { topics: ["paid"] }, { deleteWhenIdle: 60 }]) {
    calls.push(() => client.queue("new").create(setting));
  }
  for (const setting of [{ topics: ["paid"] }, { removeSubscribers: ["new"] }]) {
    calls.push(() => queue.update({ maxAttempts: 9, ...setting }));
  }
  for (const call of calls) await assert.rejects(call, { name: "UpgradeError", outcome: "not_applied" }, String(call));
  const { messageCount, maxAttempts } = await queue.details();
  assert.deepEqual([messageCount, maxAttempts], [1, 3]);
  assert.deepEqual([await client.queue("new").delete(), await queue.unschedule("nightly")], [false, false]);
}
await queue.delete();
