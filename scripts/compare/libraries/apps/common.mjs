// What the two programs for Node.js share. See ../contender.py.
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { z } from "zod";

const Item = z.object({
  sku: z.string(),
  name: z.string(),
  quantity: z.int(),
  price: z.number(),
  discount: z.number(),
  tags: z.array(z.string()),
});
export const Order = z.object({ id: z.int(), customer: z.string(), placed: z.iso.datetime(), items: z.array(Item) });

const jobMs = Number(process.env.JOB_MS);
const ran = new Map();
export let orders = [];

export async function handle(order) {
  if (jobMs) await setTimeout(jobMs);
  ran.set(order.id, order.items.length);
}

export function read(file) {
  orders = JSON.parse(readFileSync(file, "utf8"));
  return orders.length;
}

export async function work(jobs) {
  orders = [];
  while (ran.size < Number(jobs)) await setTimeout(5);
  const items = [...ran.values()].reduce((sum, count) => sum + count);
  ran.clear();
  return items;
}

export async function serve(commands) {
  for await (const line of createInterface({ input: process.stdin })) {
    const [name, ...words] = line.split(" ");
    console.log(String(await commands[name](...words)));
  }
}
