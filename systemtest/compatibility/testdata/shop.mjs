// The App of app_test.go, written as the manual of the latest release says.

import assert from "node:assert/strict";

const [library, name, action] = process.argv.slice(2);
const { App, GiveUp } = await import(library);

const app = new App(name);
const paid = app.topic("paid");

const price = app.job("price", { maxLeasedPerGroup: 2 }, (job) => {
  console.log(`price ${job.data}`);
  return job.data.length;
});

const alert = app.job("alert", {}, (job) => console.log(`alert ${job.data.payload}`));

const checkout = app.job("checkout", { key: (item) => item, ifExists: "once", onDead: alert }, async (job) => {
  if (job.data === "broken") throw new GiveUp("sold out");
  await job.step("charge", () => console.log(`charge ${job.data}`));
  const amount = await job.call("price", price, job.data);
  const approver = await job.waitFor("approval", 3600);
  job.send(paid, job.data);
  return `${amount} ${approver}`;
});

if (action !== "prune") {
  app.job("mail", { on: [paid] }, (job) => console.log(`mail ${job.data}`));
  app.job("report", { cron: "15 2 29 2 *", timeZone: "Europe/Berlin" }, () => {});
}

setTimeout(() => assert.fail("the program hangs"), 120_000).unref();
if (action === "work") {
  await app.work({ untilEmpty: true });
} else if (action === "send") {
  for (const item of ["lamp", "broken"]) console.log((await checkout.send(item)).id);
} else {
  for (const change of await app.sync({ prune: action === "prune" })) console.log(change);
}
