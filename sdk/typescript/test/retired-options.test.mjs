// The options edition and workflow, which programs may still name.

import { randomUUID } from "node:crypto";
import { test } from "vitest";
import { App, InvalidError, NotFoundError, Worker } from "../dist/index.js";
import { run } from "../dist/testing.js";
import { appWith, nothing } from "./app-helpers.mjs";
import { client, failure, newQueue, startWorker } from "./helpers.mjs";

test.for([
  [{ edition: 1 }, "edition 1 no longer exists"],
  [{ edition: 3 }, "edition can only be 2"],
  [{ edition: "2" }, "edition can only be 2"],
  [{ workflow: false }, "workflow can no longer be turned off"],
])("%j is an error before any effect", async ([options, text], { expect }) => {
  const queue = client.queue(randomUUID());
  for (const use of [
    () => new App("a", options),
    () => new App("a").job("b", options, nothing),
    () => new App("a").define("b", options),
    () => new App("a").batch("b", { size: 2, ...options }, nothing),
    () => new Worker(options),
    () => queue.work(nothing, options),
    () => queue.create(options),
    () => queue.update(options),
    () => run(nothing, 1, options),
  ]) {
    const error = await failure(Promise.resolve().then(use));
    expect(error, String(use)).toBeInstanceOf(InvalidError);
    expect(error.message).toMatch(new RegExp(`${text}: remove the option, and see "Upgrade from 0.7"`));
  }
  await expect(queue.details()).rejects.toThrow(NotFoundError);
});

test("edition 2 and workflow change nothing in an App", async ({ expect }) => {
  const name = randomUUID();
  const [named, plain] = [{ edition: 2, workflow: true }, {}].map((options) => {
    const app = appWith(options, name);
    app.job("a", options, nothing);
    app.batch("b", { size: 2, ...options }, nothing);
    return app;
  });
  expect(named.export()).toBe(plain.export());
  expect(named.export()).not.toMatch(/edition|workflow/);
  expect(await named.sync()).toHaveLength(2);
  expect([await plain.sync(), await named.sync()]).toEqual([[], []]);
});

test("queues, workers and test runs accept edition 2", async (t) => {
  const queue = await newQueue({ edition: 2, workflow: true });
  await queue.update({ edition: 2 });
  const handler = (job) => job.step("a", () => 7, { commit: true });
  const { logs } = startWorker(t, queue, handler, { edition: 2 });
  t.expect([await (await queue.send(1)).result(), logs]).toEqual([7, []]);
  await new Worker({ edition: 2, untilEmpty: true }).add(queue, handler).run();
  t.expect((await run(handler, 1, { edition: 2 })).result).toBe(7);
});
