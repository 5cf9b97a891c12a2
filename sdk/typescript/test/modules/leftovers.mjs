// A handler for leftovers.test.mjs. The payload is the name of its action.

import { execSync, spawn } from "node:child_process";
import { closeSync, openSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

let beginNext;

process.on("SIGTERM", () => process.exit());

/** Opens files until none is left, and returns the last one. */
function leak() {
  execSync(`prlimit --pid ${process.pid} --nofile=256`);
  for (let last; ;) {
    try {
      last = openSync("/dev/null");
    } catch {
      return last;
    }
  }
}

const actions = {
  pid() {},
  leaveErrors() {
    new Promise((resolve) => (beginNext = resolve)).then(() => {
      setTimeout(() => {
        throw new Error("late timer");
      });
      throw new Error("late promise");
    });
  },
  move: () => process.chdir("/"),
  readFile: () => readFileSync("package.json"),
  async warn() {
    for (let i = 0; i < 3; i++) await sleep(5, console.warn("warning"));
  },
  exitAfter: () => setImmediate(process.exit),
  exitAfterMuch(job) {
    job.send(job.attributes.next, "x".repeat(900_000));
    setImmediate(process.exit);
  },
  exitInWait: (job) => job.wait("pause", 1).catch(() => process.exit(1)),
  async blockWorker() {
    process.kill(process.ppid, "SIGUSR2");
    await sleep(200);
  },
  async blockWorkerWithMuch(job) {
    job.send(job.attributes.next, "x".repeat(900_000));
    await actions.blockWorker();
  },
  leak,
  leakMost() {
    closeSync(leak());
    execSync("true");
  },
  leakWithProcess() {
    const started = spawn("sleep", ["100"], { detached: true, stdio: "ignore" });
    started.unref();
    leak();
    return sleep(1).then(() => Promise.reject(String(started.pid)));
  },
  async terminate() {
    process.kill(process.pid, "SIGTERM");
    await sleep(200);
  },
  fail: () => Promise.reject(new Error("jam")),
  orphan: () => Promise.reject(String(execSync("sleep 100 >/dev/null 2>&1 & echo $!"))),
  outlast: () => sleep(50),
  hang: () => new Promise(() => {}),
  reject() {
    Promise.reject(new Error("own"));
    return sleep(50);
  },
  detach(job) {
    job.progress(JSON.stringify([process.pid, spawn("sleep", ["100"], { detached: true, stdio: "ignore" }).pid]));
    return actions.hang();
  },
};

export default async function (job) {
  beginNext?.();
  await actions[job.data](job);
  return process.pid;
}
