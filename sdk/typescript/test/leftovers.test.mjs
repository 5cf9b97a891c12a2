// What a job leaves behind in its child process.

import { test } from "vitest";
import { z } from "zod";
import { failure, newQueue, startProcess, startWorker, until } from "./helpers.mjs";
import { isRunning } from "./modules/actions.mjs";

const leftovers = new URL("./modules/leftovers.mjs", import.meta.url);

/** Runs the actions in this order, with one attempt each. Without FIFO, a busy worker can return a prefetched job and begin a later one. */
async function start(t, actions, options) {
  const queue = await newQueue({ maxAttempts: 1, fifo: true });
  const jobs = await queue.sendMany(actions.map((data, i) => ({ data, group: "all", key: `${i}` })));
  return { jobs, ...startWorker(t, queue, leftovers, options) };
}

test("errors of a finished job let the next one finish, and then the child is replaced", async (t) => {
  const { jobs, logs } = await start(t, ["leaveErrors", "outlast", "pid"]);
  const [first, second, third] = await Promise.all(jobs.map((job) => job.result()));
  t.expect(second).toBe(first);
  t.expect(third).not.toBe(first);
  t.expect(logs.join()).toMatch(new RegExp(`${jobs[0].id}.*late`));
});

test("a job that hangs after the error of a finished job fails", async (t) => {
  const { jobs } = await start(t, ["leaveErrors", "hang"], { visibilityTimeout: 2 });
  t.expect((await failure(jobs[1].result())).reason).toMatch(/^process_died: .*late/);
});

test("a job's own uncaught error fails it in a reused child", async (t) => {
  const { jobs } = await start(t, ["pid", "reject"]);
  t.expect((await failure(jobs[1].result())).reason).toMatch(/^process_died: .*own/);
});

test("a job's working directory does not reach the next one", async (t) => {
  const { jobs } = await start(t, ["move", "readFile"]);
  t.expect(await jobs[1].result()).toBe(await jobs[0].result());
});

test("a worker and its child outlast the reader of their log", async (t) => {
  const queue = await newQueue({ maxAttempts: 1 });
  const jobs = await queue.sendMany(["fail", "fail", "warn"].map((data) => ({ data })));
  const code = `import { Client } from "fastqueue";
    await new Client({ timeout: 60 }).queue("${queue.name}").work("${leftovers}", { untilEmpty: true });`;
  const worker = startProcess(t, ["--input-type=module", "-e", code]);
  worker.child.stderr.destroy();
  await worker.succeeds();
  await jobs[2].result();
});

test("a failed attempt ends with its processes, and keeps its child if it has none", async (t) => {
  const { jobs } = await start(t, ["pid", "fail", "pid", "orphan"]);
  t.expect(await jobs[2].result()).toBe(await jobs[0].result());
  const orphan = Number((await failure(jobs[3].result())).reason);
  t.expect(orphan).toBeGreaterThan(0);
  await t.expect.poll(() => isRunning(orphan), { timeout: 10_000 }).toBe(false);
});

test("a detached process ends with a child that is killed", async (t) => {
  const { jobs } = await start(t, ["detach"]);
  const [child, detached] = JSON.parse(await until(async () => (await jobs[0].status()).progress));
  t.onTestFinished(() => isRunning(detached) && process.kill(detached, "SIGKILL"));
  process.kill(child, "SIGKILL");
  await failure(jobs[0].result());
  await t.expect.poll(() => isRunning(detached), { timeout: 10_000 }).toBe(false);
});

for (const [name, result] of Object.entries({ "without a schema": undefined, "with a schema": z.number() })) {
  test(`a job ${name} is done although its child exits right after the return`, async (t) => {
    const [queue, next] = [await newQueue({ maxAttempts: 1 }, { result }), await newQueue()];
    startWorker(t, queue, leftovers);
    for (const action of ["exitAfter", "exitAfterMuch"]) await (await queue.send(action, { attributes: { next: next.name } })).result();
    t.expect((await next.details()).ready).toBe(1);
  });

  test(`a job ${name} that ends in time is done although the worker's event loop is blocked`, async (t) => {
    await Promise.all(["blockWorker", "blockWorkerWithMuch"].map((action) => runBlocked(t, action)));
  });

  async function runBlocked(t, action) {
    const [queue, next] = [await newQueue({ maxAttempts: 1 }), await newQueue()];
    const job = await queue.send(action, { attributes: { next: next.name } });
    const code = `import { Client } from "fastqueue"; import { z } from "zod";
      process.on("SIGUSR2", () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5000));
      const queue = new Client({ timeout: 60 }).queue("${queue.name}", { result: ${result && "z.number()"} });
      await queue.work("${leftovers}", { timeLimit: 2, untilEmpty: true });`;
    await startProcess(t, ["--input-type=module", "-e", code]).succeeds();
    await job.result();
    t.expect((await next.details()).ready).toBe(action === "blockWorker" ? 0 : 1);
  }
}

test("children work without a temporary folder", async (t) => {
  const [queue, next] = [await newQueue({ maxAttempts: 1 }), await newQueue()];
  const job = await queue.send("blockWorkerWithMuch", { attributes: { next: next.name } });
  const code = `import { Client } from "fastqueue";
    process.on("SIGUSR2", () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600));
    await new Client({ timeout: 60 }).queue("${queue.name}").work("${leftovers}", { untilEmpty: true });`;
  await startProcess(t, ["--input-type=module", "-e", code], { env: { TMPDIR: "/dev/null" } }).succeeds();
  await job.result();
});

const testWithPrlimit = test.runIf(process.platform === "linux");

testWithPrlimit("a child without file descriptors is replaced", async (t) => {
  const { jobs, logs } = await start(t, ["leak", "readFile", "leakMost", "pid"]);
  const pids = await Promise.all([0, 1, 3].map((i) => jobs[i].result()));
  t.expect(new Set(pids).size).toBe(3);
  t.expect(logs.join().match(/file descriptors/g)).toHaveLength(2);
});

testWithPrlimit("a failed attempt without file descriptors ends with its processes", async (t) => {
  const { jobs } = await start(t, ["leakWithProcess"]);
  const detached = Number((await failure(jobs[0].result())).reason);
  t.expect(detached).toBeGreaterThan(0);
  t.onTestFinished(() => isRunning(detached) && process.kill(detached, "SIGKILL"));
  await t.expect.poll(() => isRunning(detached), { timeout: 10_000 }).toBe(false);
});

test("a result that does not fit is not stored if its child exits right after the return", async (t) => {
  const queue = await newQueue({ maxAttempts: 1 }, { result: z.string() });
  startWorker(t, queue, leftovers);
  await failure((await queue.send("exitAfter")).result());
});

test("a wait holds although its child then crashes", async (t) => {
  const { jobs } = await start(t, ["exitInWait"]);
  await jobs[0].result();
});

test("a signal handler of the module ends no job", async (t) => {
  const { jobs } = await start(t, ["terminate"]);
  await jobs[0].result();
});
