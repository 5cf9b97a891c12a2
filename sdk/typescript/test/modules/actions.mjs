// A handler for child processes. The payload names its action.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { GiveUp, RetryAfter } from "fastqueue";

const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100_000);

/** A zombie has ended, too. */
export function isRunning(pid) {
  try {
    return !/\) [ZX] /.test(readFileSync(`/proc/${pid}/stat`, "latin1"));
  } catch {
    return false;
  }
}

/** Returns the IDs of this process, a child in its group, and one in another group. */
function family() {
  const children = [false, true].map((detached) => spawn("sleep", ["100"], { detached, stdio: "ignore" }));
  return [process.pid, ...children.map(({ pid }) => pid)];
}

const actions = {
  pid: () => process.pid,
  echo: (job) => ({ when: job.data.when.getTime(), wrapped: job.wrapped, group: job.group, last: job.lastAttempt }),
  wrongResult: () => "text",
  follow: (job) => job.send(job.data.queue, "next"),
  giveUp: () => Promise.reject(new GiveUp("no use")),
  retry: (job) => (job.attempt === 1 ? Promise.reject(new RetryAfter(0, "later")) : job.failures[0].error),
  exit: () => process.exit(3),
  kill: () => process.kill(process.pid, "SIGKILL"),
  uncaught: () => new Promise(() => setTimeout(() => actions.missing())),
  hoard() {
    for (const all = []; ;) all.push(new Array(1e6).fill(0.5));
  },
  /** The second attempt returns the processes of the first one that still run. */
  hang(job) {
    if (job.attempt > 1) return JSON.parse(readFileSync(job.data.file, "utf8")).filter(isRunning);
    const pids = JSON.stringify(family());
    if (job.data.file) appendFileSync(job.data.file, pids);
    job.progress("first");
    job.progress(pids);
    if (job.data.isBusy) for (const end = Date.now() + 100_000; Date.now() < end;);
    block();
  },
  async listen(job) {
    job.progress("listening");
    await once(job.signal, "abort");
    appendFileSync(job.data.file, job.signal.reason.code);
  },
  async wait(job) {
    console.log("waiting");
    while (!existsSync(job.data.file)) await sleep(20);
  },
};

export default (job) => actions[job.data.action](job);
