// These tests change the environment, so they run in turn.

import { test } from "vitest";
import { GiveUp } from "../dist/index.js";
import { newApp, nothing, working } from "./app-helpers.mjs";
import { until } from "./helpers.mjs";

const once = { key: String, ifExists: "once" };

test.sequential("a remote without the key warns once", async (t) => {
  const app = newApp();
  const jobs = [app.job("one", once, nothing), app.batch("many", { ...once, size: 2 }, nothing)];
  const stop = await working(t, app);
  for (const { name } of jobs) {
    const remote = newApp().remote(name);
    for (const sent of await remote.sendMany([{ data: 1 }, { data: 1 }])) await sent.result();
  }
  await stop();
  t.expect(app.log.match(/has no key/g)).toHaveLength(2);
});

test.sequential("jobs that need no key cause no warning", async (t) => {
  const app = newApp();
  let runs = 0;
  const order = app.job("order", once, () => ++runs);
  const child = app.job("child", { key: String, ifExists: "ignore" }, nothing);
  const dying = app.job("dying", { onDead: order }, async (job) => {
    await job.call("child", child, 1);
    throw new GiveUp("no");
  });
  const topic = app.topic("topic");
  const stop = await working(t, app);
  await order.queue.update({ topics: [topic] });
  await Promise.all([order.send(1), dying.send(), topic.send()]);
  await until(() => runs === 3);
  await stop();
  t.expect(app.log).not.toContain("has no key");
});
