// One worker for five queues, with four jobs at a time.
import { appendFile } from "node:fs/promises";
import { setTimeout } from "node:timers/promises";
import { Client, GiveUp, type Job, type Middleware, Worker } from "fastqueue";

type Order = { id: string; total: number; items: string[] };

const record = (effect: string): Promise<void> => appendFile("ledger.txt", `${effect}\n`);

async function printLabel(job: Job<string>): Promise<string> {
  if (job.data === "fireworks") throw new GiveUp("dangerous_goods");
  await record(`label ${job.data}`);
  return `label-${job.data}`;
}

async function pack(job: Job<Order>): Promise<void> {
  if (job.data.items.includes("truffles")) throw new Error("out_of_stock");
  await record(`pack ${job.data.id}`);
}

let running = 0;
const middleware: Middleware = async (job, next) => {
  console.log(`${++running} running, the newest from ${job.queue}`);
  try {
    await setTimeout(500); // real work takes time
    await next();
  } finally {
    running--;
  }
};

const client = new Client();
await new Worker({ concurrency: 4, middleware })
  .add(client.queue<string, string>("shop.labels"), printLabel)
  .add(client.queue<Order>("shop.boxes"), pack)
  .add(client.queue<Order>("shop.invoices"), (job) => record(`invoice ${job.data.id}`))
  .add(client.queue<Order>("shop.statistics"), (job) => record(`count ${job.data.id}`))
  .add(client.queue<string>("shop.index"), (job) => record(`index ${job.data}`))
  .run();
