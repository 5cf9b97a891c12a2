// The jobs in TypeScript. Their worker runs four at a time.
import { appendFile } from "node:fs/promises";
import { setTimeout } from "node:timers/promises";
import { App, type Dead, GiveUp, type Job, type Middleware } from "fastqueue";

type Order = { id: string; total: number; items: string[] };

const record = (effect: string): Promise<void> => appendFile("ledger.txt", `${effect}\n`);

const app = new App("shop");
const renewed = app.topic<Order>("renewed");
const refund = app.remote<Dead<Order>>("refund"); // shop.py runs it

app.job("label", async (job: Job<string>) => {
  if (job.data === "fireworks") throw new GiveUp("dangerous_goods");
  await record(`label ${job.data}`);
  return `label-${job.data}`;
});
app.job("pack", { on: [renewed], maxAttempts: 2, onDead: refund }, async (job) => {
  if (job.data.items.includes("truffles")) throw new Error("out_of_stock");
  await record(`pack ${job.data.id}`);
});
app.job("invoice", { on: [renewed] }, (job) => record(`invoice ${job.data.id}`));
app.job("count", { on: [renewed], maxLength: 1 }, (job) => record(`count ${job.data.id}`)); // often full
app.job("index", (job: Job<string>) => record(`index ${job.data}`));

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

if (process.argv[2] === "sync") console.log((await app.sync()).join("\n"));
else await app.work({ concurrency: 4, middleware });
