// Live output and interruptions.

import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "vitest";
import { OutputBuffer } from "../dist/engine/output.js";
import { WaitTimeoutError } from "../dist/index.js";
import { run } from "../dist/testing.js";
import { appWith, nothing, working } from "./app-helpers.mjs";
import { deliver } from "./deliver.mjs";
import { failure, newFolder, newQueue, startWorker, until } from "./helpers.mjs";

async function readAll(handle, options) {
  const chunks = [];
  for await (const chunk of handle.output(options)) chunks.push(chunk);
  return chunks;
}

const textOf = (chunks) => chunks.map(({ text }) => text).join("");
const aborted = (signal) => signal.aborted || once(signal, "abort");

test("a reader follows a running job through a retry, and can continue after a chunk", async (t) => {
  const queue = await newQueue({ retryDelay: 0 });
  const go = new AbortController();
  startWorker(t, queue, async (job) => {
    job.output(`run ${job.attempt}\n`);
    await aborted(go.signal);
    if (job.attempt === 1) throw new Error("again");
  });
  const handle = await queue.send(1);
  const chunks = [];
  for await (const chunk of handle.output()) {
    chunks.push(chunk);
    go.abort();
  }
  t.expect(chunks).toMatchObject([1, 2].map((attempt) => ({ attempt, missing: 0, text: `run ${attempt}\n` })));
  t.expect(await readAll(handle, { after: chunks[0].end })).toEqual(chunks.slice(1));
});

test("a reader can time out or give up", async (t) => {
  const handle = await (await newQueue()).send(1);
  t.expect(await failure(readAll(handle, { timeout: 0.1 }))).toBeInstanceOf(WaitTimeoutError);
  t.expect((await failure(readAll(handle, { signal: AbortSignal.timeout(50) }))).name).toBe("TimeoutError");
});

test.for([false, true])("a flood keeps its newest text, and counts the rest (child process: %s)", async (isChild, t) => {
  const flood = (job) => {
    for (let i = 0; i < 9000; i++) job.output("€".repeat(333));
    job.output("last");
  };
  const file = join(newFolder(t), "flood.mjs");
  writeFileSync(file, `export default ${flood};`);
  const queue = await newQueue();
  startWorker(t, queue, isChild ? file : flood, { concurrency: 1 });
  const chunks = await readAll(await queue.send(1));
  t.expect(textOf(chunks).replaceAll("€", "")).toBe("last");
  t.expect(chunks.reduce((sum, { missing, text }) => sum + missing + Buffer.byteLength(text), 0)).toBe(9000 * 999 + 4);
});

test("a buffer keeps 256 KiB, and cuts only between characters", ({ expect }) => {
  const buffer = new OutputBuffer();
  for (let i = 0; i < 1000; i++) buffer.add({ Offset: 3000 * i, Text: "€".repeat(1000) });
  const first = buffer.peek(8);
  expect(first).toEqual({ Offset: 3_000_000 - 262_143, Text: "€€" });
  buffer.confirm(first);
  expect(buffer.peek(3)).toEqual({ Offset: first.Offset + 6, Text: "€" });
});

test("a replay repeats no output, with a node and without", async (t) => {
  const handler = async (job) => {
    job.output("a");
    await job.step("one", () => job.output("b"));
    job.output("c");
    await job.wait("nap", 0.01);
    job.output("d");
    await job.step("two", nothing);
    job.output("e");
  };
  t.expect((await run(handler, 1)).output).toBe("abcde");
  const queue = await newQueue();
  startWorker(t, queue, handler);
  t.expect(textOf(await readAll(await queue.send(1)))).toBe("abcde");
});

test("a record that no run of this handler has passed mutes nothing", async ({ expect }) => {
  const step = { Kind: "step", Name: "s" };
  const write = async (fields) => (await deliver((job) => job.output("a"), fields)).output;
  expect(await write({ Steps: [step] })).toBeUndefined();
  expect(
    await write({
      Steps: [
        { ...step, Voided: "2020-01-01T00:00:00Z" },
        { Kind: "signal", Name: "early" },
      ],
    }),
  ).toBe("a");
  expect(await write({ Steps: [step], attributes: { DeadLetterQueueSource: "jobs" } })).toBe("a");
});

test.for([
  ["cancelled", () => Promise.reject(new Error("cut off"))],
  ["cancelled", (job) => job.step("late", nothing)],
  ["done", nothing],
])("a replaced job is interrupted, and ends as %s before its successor begins (%#)", async ([state, finish], t) => {
  const app = appWith();
  const events = [];
  const go = new AbortController();
  const build = app.job("build", { key: () => "main", ifExists: "replace", interruptible: true }, async (job) => {
    events.push(`begin ${job.data}`);
    if (job.data === 2) return;
    await aborted(job.signal);
    events.push(job.signal.reason.code);
    await aborted(go.signal);
    events.push("leave");
    await finish(job);
  });
  await working(t, app);
  const first = await build.send(1);
  await until(() => events.length === 1);
  const second = await build.send(2);
  await until(() => events.length === 2);
  t.expect([(await first.status()).state, (await second.status()).state]).toEqual(["leased", "delayed"]);
  go.abort();
  await second.result();
  t.expect(events).toEqual(["begin 1", "job_stopped", "leave", "begin 2"]);
  t.expect((await first.status()).state).toBe(state);
  t.expect(app.log).not.toContain("has failed");
});

test("a child process that ignores its interruption is killed", async (t) => {
  const file = join(newFolder(t), "block.mjs");
  writeFileSync(file, 'export default (job) => { job.output("began"); Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0); };');
  const queue = await newQueue({ interruptible: true });
  startWorker(t, queue, file, { concurrency: 1 });
  const handle = await queue.send(1);
  for await (const _ of handle.output()) await handle.stop();
  t.expect(await handle.status()).toMatchObject({ state: "cancelled", errors: [] });
});
