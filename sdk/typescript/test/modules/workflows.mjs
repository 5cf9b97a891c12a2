import { setTimeout as sleep } from "node:timers/promises";
import { isFailure } from "../../dist/index.js";

const crash = () => sleep(50).then(() => process.exit(3));
const reasonOf = (error) => (isFailure(error) ? error.reason : Promise.reject(error));

const workflows = {
  crash: async (job) => [await job.step("pay", crash, { attempts: 2 }).catch(reasonOf), job.failures.length],
  crashBesideWait: (job) => Promise.all([job.step("pay", crash), job.waitFor("approval", 600)]),
};

export default (job) => workflows[job.data](job);
