// The contender BullMQ. See measure.py.
import { readFileSync, writeFileSync } from "node:fs";
import { Queue, Worker } from "bullmq";

const connection = { host: "127.0.0.1", port: Number(process.env.REDIS_PORT) };
const jobs = Number(process.env.JOBS);

if (process.argv.at(-1) === "fill") {
  const queue = new Queue("jobs", { connection, defaultJobOptions: { removeOnComplete: true } });
  for (let first = 0; first < jobs; first += 1000) {
    const length = Math.min(1000, jobs - first);
    await queue.addBulk(Array.from({ length }, (_, i) => ({ name: "nothing", data: { number: first + i } })));
  }
  await queue.close();
} else {
  const ran = readFileSync("ran");
  const nothing = async (job) => {
    ran[job.data.number] = 1;
  };
  const worker = new Worker("jobs", nothing, { connection, concurrency: 100 });
  process.once("SIGTERM", async () => {
    await worker.close();
    writeFileSync("ran", ran);
  });
}
