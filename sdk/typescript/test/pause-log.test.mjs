import { test } from "vitest";
import { RetryAfter } from "../dist/index.js";
import { newQueue, startWorker, until } from "./helpers.mjs";

test.for(["info", "warn"])("the worker logs one of several pauses with %s", async (level, t) => {
  const queue = await newQueue();
  await queue.sendMany(["a", "b"].map((group) => ({ data: 1, group })));
  const logs = [];
  const logger = { warn: () => {}, [level]: (text) => logs.push(text) };
  const { stop } = startWorker(t, queue, () => new RetryAfter(600, { pause: "group" }), { logger });
  await until(async () => (await queue.details()).pausedGroups === 2);
  await stop();
  t.expect(logs.filter((text) => text.includes("pause"))).toEqual([t.expect.stringMatching(`${queue.name}: .* the group [ab] for 600 s`)]);
});
