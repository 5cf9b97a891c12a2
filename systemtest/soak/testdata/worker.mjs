// The TypeScript worker of the soak test, with the job types of worker_test.go.
import { App } from "fastqueue";

const app = new App("soak-typescript", { keepFinished: 45, deduplicationWindow: 45 });

const child = app.job("child", (job) => job.data);
app.job("latest", (job) => job.data);
app.job("once", { maxFinished: Number(process.env.SOAK_MAX_FINISHED) }, (job) => {
  console.log(`ran ${job.key} as ${job.id}`);
  return job.data;
});
app.job("flaky", (job) => {
  if (job.attempt === 1) throw new Error("planned failure");
  return job.data;
});
app.job("flow", async (job) => {
  await job.step("send", async () => (await child.send(job.data)).id);
  const result = await job.call("child", child, job.data);
  await job.wait("sleep", 1);
  await job.waitFor("go", 3600);
  return result;
});
app.batch("batch", { size: 10, wait: 0.2 }, (jobs) => jobs.map((job) => job.data));
app.job("cron", { cron: "* * * * *" }, () => console.log("cron fired"));

await app.work();
