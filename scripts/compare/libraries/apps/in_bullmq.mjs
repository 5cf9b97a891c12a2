// The application with BullMQ. See ../contender.py.
import { Queue, Worker } from "bullmq";
import { handle, Order, orders, read, serve, work } from "./common.mjs";

const connection = { host: "127.0.0.1", port: Number(process.env.REDIS_PORT) };
const queue = new Queue("jobs", { connection, defaultJobOptions: { removeOnComplete: true } });
let worker;

await serve({
  ready: () => queue.count(),
  async read(file) {
    await worker?.close();
    return read(file);
  },
  async send() {
    let sent = 0;
    while (sent < orders.length) {
      const batch = orders.slice(sent, sent + 1000).map((order) => ({ name: "t0", data: Order.parse(order) }));
      sent += (await queue.addBulk(batch)).length;
    }
    return sent;
  },
  work(jobs) {
    worker = new Worker("jobs", (job) => handle(Order.parse(job.data)), { connection, concurrency: 10 });
    return work(jobs);
  },
});
