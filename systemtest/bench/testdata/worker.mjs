// A worker of BenchmarkAppWorker. Its arguments are those of worker.go.
const { App, Client } = await import(`${process.env.CHECKOUT ?? "../../.."}/sdk/typescript/dist/index.js`);

const validate = (value) => (Number.isInteger(value?.number) ? { value } : { issues: [{ message: "no number" }] });
const payload = { "~standard": { version: 1, vendor: "bench", validate } };
const count = async (job) => job.data.number;

const [command, name, types] = process.argv.slice(2);
const app = new App(name);
const jobs = Array.from({ length: Number(types) }, (_, i) => app.job(`job${i}`, { payload }, count));

if (command === "sync") await app.sync();
else if (command === "send") for (;;) await jobs[0].send({ number: 7 });
else if (command === "app") await app.work();
else {
  const client = new Client();
  await Promise.all(jobs.map((job) => client.queue(job.name, { payload }).work(count, { concurrency: 10 })));
}
