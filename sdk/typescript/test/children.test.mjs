// Handlers in child processes.

import { spawn } from "node:child_process";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { test } from "vitest";
import { z } from "zod";
import { flagsOfChild } from "../dist/engine/start-thread.js";
import { Worker } from "../dist/index.js";
import { client, failure, newFolder, newQueue, root, startProcess, startWorker, until } from "./helpers.mjs";
import { isRunning } from "./modules/actions.mjs";

const actions = new URL("./modules/actions.mjs", import.meta.url);
const library = JSON.stringify(join(root, "dist/index.js"));

const reasonOf = async (job) => (await failure(job.result())).reason;

function write(t, name, code) {
  const file = join(newFolder(t), name);
  writeFileSync(file, code);
  return file;
}

function startProgram(t, queue, module, options, flags = []) {
  const code = `import { Client } from "fastqueue";
    await new Client({ timeout: 60 }).queue("${queue.name}").work("${module}", ${JSON.stringify(options)});`;
  return startProcess(t, [...flags, "--input-type=module", "-e", code], { detached: true });
}

/** Returns the processes of a job with the action "hang". */
async function familyOf(job) {
  return JSON.parse(await until(async () => (await job.status()).progress?.match(/^\[.*/)?.[0]));
}

test("schemas, middleware, verdicts and follow-up jobs work in a child", async (t) => {
  const payload = z.looseObject({ when: z.coerce.date().optional() });
  const result = z.union([z.looseObject({}), z.literal("later"), z.undefined()]);
  const [queue, next] = [await newQueue({ maxAttempts: 2 }, { payload, result }), await newQueue()];
  const middleware = write(t, "wrap.cjs", "module.exports = (job, next) => { job.wrapped = true; return next(); };");
  startWorker(t, queue, actions, { middleware });
  const send = (action, more) => queue.send({ action, ...more }, { group: "g" });
  t.expect(await (await send("echo", { when: new Date(7) })).result()).toEqual({ when: 7, wrapped: true, group: "g", last: false });
  t.expect(await (await send("retry")).result()).toBe("later");
  t.expect(await reasonOf(await send("giveUp"))).toBe("no use");
  t.expect(await reasonOf(await send("wrongResult"))).toMatch(/^invalid_result/);
  const invalid = await client.queue(queue.name).send({ when: "never" });
  t.expect(await reasonOf(invalid)).toMatch(/^invalid_payload: .*when/);
  t.expect((await invalid.status()).attempts).toBe(1);
  await (await send("follow", { queue: next.name })).result();
  t.expect((await next.details()).ready).toBe(1);
});

test("an instance of a class reaches a child only through the queue that its module exports", async (t) => {
  const schema = `{ "~standard": { validate: (text) => ({ value: new URL(text) }) } }`;
  const queue = await newQueue({ maxAttempts: 1 }, { payload: z.string().transform((text) => new URL(text)) });
  const first = startWorker(t, queue, actions);
  t.expect(await reasonOf(await queue.send("http://a/b"))).toMatch(/Export the queue/);
  await first.stop();
  const code = `import { Client } from ${library}; export default (job) => job.data.pathname;
    export const queue = new Client().queue("${queue.name}", { payload: ${schema} });`;
  startWorker(t, queue, write(t, "own.mjs", code));
  t.expect(await (await queue.send("http://a/b")).result()).toBe("/b");
});

test("children are reused, replaced after their jobs, and gone after the stop", async (t) => {
  const queue = await newQueue();
  const jobs = await queue.sendMany(Array.from({ length: 5 }, () => ({ data: { action: "pid" } })));
  await queue.work(actions, { jobsPerProcess: 3, untilEmpty: true });
  const counts = new Map();
  for (const pid of await Promise.all(jobs.map((job) => job.result()))) counts.set(pid, (counts.get(pid) ?? 0) + 1);
  t.expect([...counts.values()].sort()).toEqual([2, 3]);
  t.expect([...counts.keys()].filter(isRunning)).toEqual([]);
});

test("a time limit kills the child and what it has started before the retry", async (t) => {
  const queue = await newQueue({ maxAttempts: 2, retryDelay: 0 });
  startWorker(t, queue, actions, { processes: 2, timeLimit: 1 });
  const job = await queue.send({ action: "hang", file: join(newFolder(t), "pids") });
  t.expect(await job.result()).toEqual([]);
  t.expect((await job.status()).reason).toMatch(/^time_limit: .*was killed/);
});

test("a cancel aborts the signal, and kills a child that ignores it", async (t) => {
  const queue = await newQueue();
  startWorker(t, queue, actions, { processes: 2 });
  const file = join(newFolder(t), "cause");
  const [listening, hanging] = await queue.sendMany([{ data: { action: "listen", file } }, { data: { action: "hang" } }]);
  const pids = await familyOf(hanging);
  await until(async () => (await listening.status()).progress);
  await Promise.all([listening.cancel(), hanging.cancel()]);
  await until(() => existsSync(file) && !pids.some(isRunning));
  t.expect(readFileSync(file, "utf8")).toBe("lease_lost");
});

test("a crash fails only its attempt, and says why", async (t) => {
  const queue = await newQueue({ maxAttempts: 1 });
  const reasons = { exit: /exited with code 3/, kill: /SIGKILL.*memory/, uncaught: /uncaught.*missing/, hoard: /SIGABRT.*memory/ };
  const jobs = await queue.sendMany([...Object.keys(reasons), "pid"].map((action) => ({ data: { action } })));
  await startProgram(t, queue, actions, { untilEmpty: true }, ["--max-old-space-size=64"]).succeeds();
  t.expect(await jobs.pop().result()).toBeTypeOf("number");
  for (const [i, reason] of Object.values(reasons).entries()) t.expect(await reasonOf(jobs[i])).toMatch(reason);
  t.expect(await reasonOf(jobs[0])).toMatch(/^process_died: /);
});

test("a last attempt is not lost with a child that dies before it begins", async (t) => {
  const queue = await newQueue({ maxAttempts: 1 });
  startWorker(t, queue, actions);
  const idle = await (await queue.send({ action: "pid" })).result();
  process.kill(idle, "SIGSTOP");
  t.onTestFinished(() => isRunning(idle) && process.kill(idle, "SIGKILL"));
  const job = await queue.send({ action: "pid" });
  await until(async () => (await job.status()).state === "leased");
  await sleep(500); // for the handover, which nothing shows
  process.kill(idle, "SIGKILL");
  t.expect(await job.result()).not.toBe(idle);
});

/** Returns a job whose child runs `ending`. The worker sees the exit before the last message. */
async function overtakenJob(t, ending) {
  const queue = await newQueue({ maxAttempts: 1 });
  const file = join(newFolder(t), "go");
  const code = `import { existsSync } from "node:fs";
    export default (job) => { job.progress(String(process.pid)); while (!existsSync(job.data)); ${ending} };`;
  startWorker(t, queue, write(t, "exits.mjs", code));
  const job = await queue.send(file);
  const pid = await until(async () => (await job.status()).progress);
  const blockUntilExit = (id) => {
    for (const end = Date.now() + 60_000; isRunning(id) && Date.now() < end;);
  };
  // Node.js handles the output of this process, and then collects all processes that have ended, without another poll.
  const other = spawn("echo");
  other.stdout.once("data", () => {
    writeFileSync(file, "");
    blockUntilExit(pid);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100); // for its other threads
  });
  blockUntilExit(other.pid);
  return job;
}

test("a job is done although the exit of its child overtakes its result", async (t) => {
  const job = await overtakenJob(t, "setImmediate(process.exit); return 7;");
  t.expect(await job.result()).toBe(7);
});

test("a crash says why although the exit of its child overtakes the exception", async (t) => {
  const job = await overtakenJob(t, "return new Promise(() => setImmediate(() => { throw new Error('late'); }));");
  t.expect(await reasonOf(job)).toMatch(/uncaught exception.*late/);
});

test("a running worker outlasts imports that fail", async (t) => {
  const queue = await newQueue();
  const broken = JSON.stringify(join(newFolder(t), "broken"));
  const code = `import fs from "node:fs"; if (fs.existsSync(${broken})) throw new Error("no database");
    export default (job) => { if (job.data) fs.writeFileSync(${broken}, ""); };`;
  await queue.send(true);
  const worker = startProgram(t, queue, write(t, "flaky.mjs", code), { jobsPerProcess: 1 });
  await until(() => worker.stderr.match(/no database/g)?.length >= 3);
  rmSync(JSON.parse(broken));
  await (await queue.send(false)).result();
});

test("queues that share slots share children, and keep their own modules and schemas", async (t) => {
  const queues = [await newQueue(), await newQueue({}, { payload: z.number().transform((n) => `${n + 1}`) }), await newQueue()];
  const [worker, jobs] = [new Worker({ concurrency: 2, untilEmpty: true }), []];
  for (const [i, queue] of queues.entries()) {
    worker.add(queue, write(t, "own.mjs", `export default (job) => [process.pid, ${i}, job.data];`));
    jobs.push(await queue.send(0));
  }
  await worker.run();
  const results = await Promise.all(jobs.map((job) => job.result()));
  t.expect(results.map(([, module, data]) => `${module}${data}`)).toEqual(["00", "11", "20"]);
  t.expect(new Set(results.map(([pid]) => pid)).size).toBeLessThanOrEqual(2);
});

for (const signal of ["SIGKILL", "SIGSTOP"]) {
  test(`a busy child and its children end after ${signal} for the worker`, async (t) => {
    const queue = await newQueue();
    const job = await queue.send({ action: "hang", isBusy: true });
    const worker = startProgram(t, queue, actions, { visibilityTimeout: 4 });
    const pids = await familyOf(job);
    t.expect(pids.filter(isRunning)).toHaveLength(3);
    worker.child.kill(signal);
    await until(() => !pids.some(isRunning));
  });
}

test("a stop signal for all processes drains, and the end of the drain time uses no attempt", async (t) => {
  const queue = await newQueue({ maxAttempts: 1 });
  const file = join(newFolder(t), "go");
  const [waiting, hanging] = await queue.sendMany([{ data: { action: "wait", file } }, { data: { action: "hang" } }]);
  const worker = startProgram(t, queue, actions, { processes: 2, drainTime: 600 });
  await worker.prints("waiting");
  const pids = await familyOf(hanging);
  process.kill(-worker.child.pid, "SIGINT");
  process.kill(pids[0], "SIGTERM");
  await until(() => worker.stderr.includes("stopping"));
  writeFileSync(file, "");
  await waiting.result();
  t.expect(pids.filter(isRunning)).toHaveLength(3);
  await until(() => !worker.child.kill("SIGTERM") || !isRunning(pids[0]));
  await worker.exit;
  t.expect(await hanging.status()).toMatchObject({ state: "ready", attempts: 0 });
  t.expect(pids.filter(isRunning)).toEqual([]);
});

test("a module that cannot be used fails the start, and uses no attempt", async (t) => {
  const queue = await newQueue({ maxAttempts: 1 });
  const job = await queue.send(1);
  const again = `import { Client } from ${library}; export default () => {};
    new Client().queue("q").work(import.meta.url).catch(() => {});`;
  const cases = [
    ["./handler.js", /absolute path or a file URL/],
    [join(root, "missing.mjs"), /cannot be imported: .*missing\.mjs/],
    [write(t, "a.mjs", "throw new Error('no database');"), /cannot be imported: no database/],
    [write(t, "a.mjs", "export const handler = () => {};"), /no function as its default export/],
    [write(t, "a.cjs", "process.exit(4);"), /not imported, because the child process has exited with code 4/],
    [write(t, "a.mjs", "await new Promise(() => {});"), /not imported within 0.5 s/, { importTimeout: 0.5 }],
    [write(t, "a.mjs", again), /starts a worker itself/],
    [() => {}, /A function cannot reach a child process. Give the handler/, { processes: 2 }],
    [actions, /Give middleware as a module/, { middleware() {} }],
    [actions, /without concurrency/, { processes: 2, concurrency: 8 }],
  ];
  for (const [module, error, options] of cases) t.expect((await failure(queue.work(module, options))).message).toMatch(error);
  t.expect(await job.status()).toMatchObject({ state: "ready", attempts: 0 });
});

test("a TypeScript module runs under the loader of the worker, and exports its spans", async (t) => {
  const queue = await newQueue();
  const job = await queue.send(20);
  const code = `const sdk = require(${JSON.stringify(join(root, "node_modules/@opentelemetry/sdk-trace-node"))});
    new sdk.NodeTracerProvider({ spanProcessors: [new sdk.BatchSpanProcessor(new sdk.ConsoleSpanExporter())] }).register();
    export default (job: { data: number }): number => job.data + 1;`;
  const worker = startProgram(t, queue, write(t, "handler.ts", code), { untilEmpty: true }, ["--import", "tsx"]);
  await worker.succeeds();
  t.expect(await job.result()).toBe(21);
  t.expect(worker.stdout).toContain(`process ${queue.name}`);
});

test("a child gets loaders and limits, but no port and no program", { concurrent: false }, (t) => {
  const { execArgv } = process;
  const kept = ["--import", "tsx", "--expose-gc", "--enable-source-maps"];
  process.execArgv = ["--inspect=9229", "--inspect-port", "1", ...kept, "--watch", "--input-type=module", "-e", "work()"];
  const flags = flagsOfChild();
  process.execArgv = execArgv;
  t.expect(flags.execArgv).toEqual(kept);
});
