// The program for systemtest/contract, whose doc.go describes it. With --processes first, jobs run in child processes.

import { setEnvironmentData } from "node:worker_threads";
import { App, Client, Worker } from "../dist/index.js";
import handler, { batch } from "./modules/contract-jobs.mjs";

const hasProcesses = process.argv[2] === "--processes";
const [names, ...words] = process.argv.slice(hasProcesses ? 3 : 2);
const [slots, visibilityTimeout, timeLimit, drainTime] = words.slice(0, 4).map((text) => Number(text) || undefined);
const has = (option) => words.includes(option);
if (has("long-turns")) setEnvironmentData("fastqueue.test.turnFactor", 40);
const client = new Client();
const jobs = hasProcesses ? new URL("./modules/contract-jobs.mjs", import.meta.url) : handler;
Object.assign(process.env, { CONTRACT_WORKER: process.pid, CONTRACT_QUEUE: names.split(",")[0] });

if (has("batch")) {
  const [appName, name] = names.split(".");
  const [size, waitMs] = words.slice(5).map(Number);
  const app = new App(appName);
  app.batch(name, { size, wait: waitMs / 1000, concurrency: slots, visibilityTimeout, timeLimit }, batch);
  await app.work({ drainTime });
} else {
  const [shared, own] = has("shared") ? [slots, undefined] : [undefined, slots];
  const worker = new Worker({
    concurrency: shared,
    order: has("in-order") ? "added" : undefined,
    untilEmpty: has("until-empty"),
    drainTime,
  });
  for (const name of names.split(","))
    worker.add(client.queue(name, { text: true }), jobs, { concurrency: own, visibilityTimeout, timeLimit, keepSlot: has("keep-slot") });
  await worker.run();
}
