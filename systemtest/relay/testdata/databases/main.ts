// Commits and rolls back rows with each library, and then lets a test node relay them.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { App, Client, type OutboxTransaction } from "fastqueue";
import { bindApps, startNode } from "fastqueue/testing";
import { pool, pools, transactions } from "./libraries.js";

const table = "jobs.outbox";
const client = new Client({ apiKey: "unused" });
const app = new App("shop", { client });
const review = app.define<string, unknown>("review", { key: String, ifExists: "once" });
const text = `"é" 'it' $1 \\ ?`;

const countRows = async () => Number((await pool.query(`SELECT count(*) FROM ${table}`)).rows[0].count);

async function insertRows(tx: OutboxTransaction, name: string): Promise<void> {
  await review.sendToOutbox(tx, `${name} approved`, { table, priority: 2, group: "acme", delay: 1 });
  await review.job(`${name} approved`).viaOutbox(tx, { table }).signal("approval", { text });
  await review.sendToOutbox(tx, `${name} stopped`, { table });
  await review.job(`${name} stopped`).viaOutbox(tx, { table }).stop(text);
  await review.sendToOutbox(tx, `${name} cancelled`, { table });
  await review.job(`${name} cancelled`).viaOutbox(tx, { table }).cancel();
}

for (const [name, transact] of Object.entries(transactions)) {
  const before = await countRows();
  let hasInserted = false;
  await transact(async (tx) => {
    await insertRows(tx, "rolled back");
    hasInserted = true;
    throw new Error("roll back");
  }).catch((error) => assert.equal(error.message, "roll back"));
  assert(hasInserted, name);
  assert.equal(await countRows(), before, `${name} after a rollback`);
  await transact((tx) => insertRows(tx, name));
  assert.equal(await countRows(), before + 6, `${name} after a commit`);
}

for (const [name, db] of Object.entries(pools)) {
  const before = await countRows();
  const cancel = () => review.job("none").viaOutbox(db, { table }).cancel();
  await assert.rejects(review.sendToOutbox(db, name, { table }), /got no transaction/, name);
  await assert.rejects(cancel(), /got no transaction/, name);
  assert.equal(await countRows(), before, name);
}
await assert.rejects(review.sendToOutbox(pool, "pg", { table }), /pool\.connect/);

bindApps(await startNode({ postgres: process.env.DATABASE_URL, outboxTable: table }));
await app.sync();
for (const end = Date.now() + 60_000; (await countRows()) > 0; await sleep(50)) {
  assert(Date.now() < end, "the test node has not relayed all rows");
}
review.handle((job) => job.waitFor("approval", 60));
const worker = app.work();
for (const name of Object.keys(transactions)) {
  assert.deepEqual(await Promise.race([worker, review.job(`${name} approved`).result({ timeout: 60 })]), { text }, name);
  assert.equal((await review.job(`${name} stopped`).status()).state, "cancelled", name);
  assert.equal((await review.job(`${name} cancelled`).status()).state, "cancelled", name);
}
process.exit();
