import { writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { test } from "vitest";
import { App } from "../dist/index.js";
import { bindApps, startNode } from "../dist/testing.js";
import { newFolder } from "./helpers.mjs";

const day = 86_400;

test("advance runs children, timeouts, dates and schedules in their order", async (t) => {
  const node = await startNode();
  t.onTestFinished(node.stop);
  t.onTestFinished(bindApps(node));
  const [app, events, start] = [new App("trials"), [], new Date()];
  app.job("report", { cron: `0 ${(start.getUTCHours() + 12) % 24} * * *` }, () => events.push("report"));
  const remind = app.job("remind", () => sleep(50).then(() => events.push("remind")));
  const trial = app.job("trial", async (job) => {
    await job.waitFor("plan", day).catch((error) => {
      if (!/SignalTimeout/.test(error.name)) throw error;
    });
    await job.call("remind", remind, null);
    await job.wait("date", new Date(start.getTime() + 2100 * day));
    events.push("end");
  });
  await trial.send();
  const stop = new AbortController();
  // The worker connects later than the node would wait by itself.
  const slowModule = "await new Promise((done) => setTimeout(done, 1500)); export default (job, next) => next();";
  const middleware = `${newFolder(t)}/slow.mjs`;
  writeFileSync(middleware, slowModule);
  const working = app.work({ signal: stop.signal, middleware, logger: { warn() {} } });

  await node.advance(day);
  t.expect(events).toEqual(["remind"]);
  await app.sync();
  t.expect(((await node.advance(2 * day)) - start) / 1000 / day).toBeCloseTo(3);
  t.expect(events).toEqual(["remind", "report", "end", "report"]);

  stop.abort();
  await working;
  await node.advance(1);
  for (const bad of [-0.5, NaN, "3d", undefined]) await t.expect(node.advance(bad)).rejects.toThrow("seconds must be");
});
