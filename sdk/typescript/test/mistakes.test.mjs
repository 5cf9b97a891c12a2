// Obvious programs that must work, or say what is wrong.

import { test } from "vitest";
import { Worker } from "../dist/index.js";
import { run } from "../dist/testing.js";
import { failure, newQueue } from "./helpers.mjs";

test("a second handler of a queue is refused, unless it is the same", async (t) => {
  const queue = await newQueue();
  const worker = new Worker().add(queue, String).add(queue, String);
  t.expect(() => worker.add(queue, Boolean)).toThrow(`${queue.name} has two handlers`);
});

test("a short wait says that the job is not kept", async (t) => {
  const job = await (await newQueue()).send(1, { keep: 0 });
  t.expect((await failure(job.result({ timeout: 0.5 }))).message).toMatch("not kept");
});

test("an object as the progress becomes JSON", async (t) => {
  t.expect((await run((job) => job.progress({ done: 1 }), 1)).progress).toEqual(['{"done":1}']);
});
