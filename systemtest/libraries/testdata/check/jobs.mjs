import { App } from "fastqueue";

const app = new App("shop");
app.job("order", async (job) => {
  console.log(`replayed ${job.data}`);
  await job.waitFor("usual", Infinity);
});
console.log(await app.check({ sample: 3 }));
