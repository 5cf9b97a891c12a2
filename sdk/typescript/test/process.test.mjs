// Workers in processes of their own, which block, exit, get signals or are built in other ways.

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { build } from "esbuild";
import { test } from "vitest";
import { newFolder, newQueue, root, startProcess, startWorker, until } from "./helpers.mjs";

/** block() holds the event loop until standard input gets a byte. */
const start = (t, queue, code) => {
  const head = `import { readSync } from "node:fs"; import { Client } from "fastqueue";
    const queue = new Client({ timeout: 60 }).queue("${queue.name}"), block = () => readSync(0, Buffer.alloc(1));`;
  return startProcess(t, ["--input-type=module", "-e", head + code]);
};

test("a blocked event loop stores progress, finishes earlier jobs and leaves later ones to others", async (t) => {
  const queue = await newQueue();
  const [before, blocking, after] = await queue.sendMany([{ data: "before" }, { data: "block" }, { data: "after" }]);
  const handler = `async (job) => { if (job.data === "block") { job.progress("a"); job.progress("b"); block(); } console.log(job.data); }`;
  const worker = start(t, queue, `await queue.work(${handler}, { concurrency: 3, visibilityTimeout: 600 });`);
  await until(async () => (await blocking.status()).progress === "b");
  await before.result();
  const other = startWorker(t, queue, (job) => job.attempt);
  t.expect(await after.result()).toBe(1);
  await other.stop();

  worker.child.stdin.write("x");
  await (await queue.send("resumed")).result();
  await worker.prints("resumed");
  t.expect(worker.stdout).toBe("before\nblock\nresumed\n");
});

test("a job that blocks does not hide the result and the follow-up job of the one before it", async (t) => {
  const [queue, next] = [await newQueue(), await newQueue()];
  const [before] = await queue.sendMany([{ data: "before" }, { data: "block" }]);
  const handler = `async (job) => { if (job.data === "block") block(); job.send("${next.name}", 1); return "ok"; }`;
  start(t, queue, `await queue.work(${handler}, { concurrency: 2, visibilityTimeout: 600 });`);
  t.expect(await before.result({ timeout: 30 })).toBe("ok");
});

for (const [name, crash, code] of [
  ["process.exit", "process.exit(3)", 3],
  ["an uncaught exception", "new Promise(() => setTimeout(() => { throw new Error('late'); }))", 1],
]) {
  test(`${name} leaves only the running job leased`, async (t) => {
    const queue = await newQueue();
    await queue.sendMany(Array.from({ length: 60 }, (_, data) => ({ data })));
    const worker = start(
      t,
      queue,
      `let runs = 0; await queue.work(() => (++runs > 40 ? ${crash} : undefined), { visibilityTimeout: 600 });`,
    );
    t.expect(await worker.exit, worker.stderr).toBe(code);
    await t.expect.poll(() => queue.details(), { timeout: 60_000 }).toMatchObject({ finished: 40, leased: 1, ready: 19 });
  });
}

test("a second signal ends the drain time, and the application's handler runs", async (t) => {
  const queue = await newQueue({ maxAttempts: 1 });
  const job = await queue.send(1);
  const code = `process.on("SIGTERM", () => setImmediate(console.log, "own handler"));
    const handler = ({ signal }) => new Promise((_, reject) => { signal.onabort = reject; console.log("began"); });
    await queue.work(handler, { drainTime: 3600, visibilityTimeout: 600 });`;
  const worker = start(t, queue, code);
  await worker.prints("began");
  worker.child.kill("SIGTERM");
  await worker.prints("own handler");
  await until(() => worker.stderr.includes("stopping: waiting up to 3600 s for 1 jobs"));
  await sleep(400); // earlier signals are the same stop
  t.expect((await job.status()).state).toBe("leased");
  worker.child.kill("SIGINT");
  await worker.succeeds();
  t.expect(await job.status()).toMatchObject({ state: "ready", attempts: 0 });
});

const oneJob = (queue) => `const queue = new Client().queue("${queue.name}"), stop = new AbortController();
  queue.send(1).then(() => { console.log("sent"); return queue.work(() => stop.abort(), { signal: stop.signal }); });`;

test("require works, and the process ends with its worker", async (t) => {
  const queue = await newQueue();
  await startProcess(t, ["-e", `const { Client } = require("fastqueue"); ${oneJob(queue)}`]).succeeds();
  t.expect((await queue.details()).finished).toBe(1);
});

test("a worker runs under the loader of tsx", async (t) => {
  const queue = await newQueue();
  await startProcess(t, ["--import=tsx", "--input-type=module", "-e", `import { Client } from "fastqueue"; ${oneJob(queue)}`]).succeeds();
  t.expect((await queue.details()).finished).toBe(1);
});

for (const [format, file] of Object.entries({ esm: "app.mjs", cjs: "app.cjs" })) {
  test(`a bundle in the format ${format} can send, and its worker says what to do`, async (t) => {
    const outfile = join(newFolder(t), file);
    const stdin = { contents: `import { Client } from "fastqueue"; ${oneJob(await newQueue())}`, resolveDir: root };
    await build({ stdin, bundle: true, platform: "node", format, outfile, logLevel: "silent" });
    const program = startProcess(t, [outfile]);
    t.expect(await program.exit).toBe(1);
    t.expect(program.stdout).toBe("sent\n");
    t.expect(program.stderr).toMatch(/thread_failed: .*mark the package "fastqueue" as external/);
  });
}
