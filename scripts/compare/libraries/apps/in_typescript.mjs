// The application with the library for TypeScript. See ../contender.py.
import { App } from "../../../../sdk/typescript/dist/index.js";
import { handle, Order, orders, read, serve, work } from "./common.mjs";

const { FEATURES, TYPES } = process.env;
const app = new App("shop", FEATURES ? { labels: ["group"], maxSchedules: 1_000_000 } : {});
const [first] = Array.from({ length: Number(TYPES) }, (_, n) => app.job(`t${n}`, { payload: Order }, (job) => handle(job.data)));
const build =
  FEATURES &&
  app.job("build", (job) => {
    for (let line = 1; line <= job.data; line++) job.output(`compiling module ${line}\n`);
  });

async function follow(lines) {
  let text = "";
  for await (const chunk of (await build.send(Number(lines))).output()) text += chunk.text;
  return text.slice(text.lastIndexOf(" ") + 1, -1);
}

async function schedule(group, count, callers) {
  let next = 0;
  async function save() {
    while (next < Number(count)) {
      const id = next++;
      const order = { id, customer: group, placed: new Date().toISOString(), items: [] };
      await first.scheduleFor(`${group}-${id}`, `${id % 60} ${id % 24} 29 2 *`, order, { timeZone: "Europe/Berlin", group });
    }
  }
  await Promise.all(Array.from({ length: Number(callers) }, save));
  return next;
}

async function length(items) {
  let count = 0;
  for await (const _ of items) count++;
  return count;
}

await app.sync();
await Promise.all([
  app.work({ concurrency: 10 }),
  serve({
    ready: () => 0,
    read,
    send: async () => (await first.sendMany(orders.map((data) => ({ data })))).length,
    work,
    follow,
    search: (group) => length(app.client.jobs({ group })),
    count: async (group) => (await app.client.count({ group })).total,
    schedule,
    schedules: (group) => length(first.schedules({ group })),
    erase: (group) => app.client.erase({ group }).then((erased) => erased.jobs + erased.schedules),
  }),
]);
