import { setTimeout as sleep } from "node:timers/promises";
import { isFailure } from "../../dist/index.js";

const reasonOf = (error) => (isFailure(error) ? error.reason : Promise.reject(error));
const listen = (job) => sleep(600_000, 0, { signal: job.signal });
const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600_000);
const oneTry = { timeout: 0.05, attempts: 1 };

const workflows = {
  listen: (job) => job.step("slow", () => listen(job), oneTry).catch(reasonOf),
  block: (job) => job.step("slow", block, oneTry).catch(reasonOf),
  restart: (job) => job.restart("ask"),
  badRestart: (job) => job.restart(7),
  async pages(job) {
    job.progress("page 1");
    await sleep(300); // The first text is stored immediately, and the next one a second later.
    job.progress("page 2");
    await job.restart("nap");
  },
  nap: (job) => job.wait("nap", 600),
  async ask(job) {
    await job.step("ask", () => job.send(job.attributes.mails, "question"));
    return job.waitAny(["approve", "reject"], Infinity);
  },
};

export default (job) => workflows[job.data](job);
