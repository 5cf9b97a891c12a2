// The program for systemtest/contract, whose doc.go describes it.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, Worker } from "../dist/index.js";

const [names, ...words] = process.argv.slice(2);
const [slots, visibilityTimeout, timeLimit, drainTime] = words.slice(0, 4).map((text) => Number(text) || undefined);
const has = (option) => words.includes(option);
const client = new Client();
const queues = names.split(",").map((name) => client.queue(name, { text: true }));

const print = (line) => writeSync(1, `${line}\n`);

async function until(job, name, isOver, pause = 50) {
  while (!isOver()) {
    if (job.signal.aborted) {
      print(`told ${name}`);
      throw job.signal.reason;
    }
    await sleep(pause);
  }
}

const actions = {
  ok() {},
  fail(_job, _name, text) {
    throw new Error(text);
  },
  panic: (job) => job.missing.field,
  crash: () => process.kill(process.pid, "SIGKILL"),
  sleep(job, name, seconds) {
    const end = Date.now() + 1000 * seconds;
    return until(job, name, () => Date.now() >= end);
  },
  async spawn(_job, name, seconds) {
    const child = spawn("sleep", [seconds]);
    print(`child ${name} ${child.pid}`);
    if ((await once(child, "exit"))[0] !== 0) throw new Error("the child has failed");
  },
  wait: (job, name, file) => until(job, name, () => existsSync(file)),
  block(_job, _name, seconds) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000 * seconds);
  },
  hang: (_job, _name, seconds) => sleep(1000 * seconds),
  result: (_job, _name, text) => text,
  large: (_job, _name, size) => "x".repeat(Number(size)),
  binary: () => "\ud800",
  follow(job, name, text) {
    job.send(queues[0], `${name}-next ok`);
    return text;
  },
  send(job, name, argument) {
    const [queue, count] = argument.split(" ");
    for (let i = 1; i <= Number(count); i++) job.send(queue, `${name}-${i} ok`);
  },
  history({ lastAttempt, failures, diedIn }, name) {
    const error = failures.at(-1)?.error.match(/failure-\d+/)?.[0];
    print(`history ${name} ${lastAttempt} ${failures.length} ${diedIn ?? "-"} ${error ?? "-"}`);
    throw new Error(`failure-${failures.length + 1}`);
  },
  async report(job, name, file) {
    let count = 0;
    const reportOnce = () => {
      job.progress(String(++count));
      return existsSync(file);
    };
    await until(job, name, reportOnce, 1);
    job.progress("last");
    print(`reported ${name}`);
    await until(job, name, () => false);
  },
};

function handler(job) {
  const [name, action, ...argument] = job.data.split("\n", 1)[0].split(" ");
  print(`begin ${name} ${process.pid}`);
  return actions[action](job, name, argument.join(" "));
}

const [shared, own] = has("shared") ? [slots, undefined] : [undefined, slots];
const worker = new Worker({ concurrency: shared, order: has("in-order") ? "added" : undefined, untilEmpty: has("until-empty"), drainTime });
for (const queue of queues) worker.add(queue, handler, { concurrency: own, visibilityTimeout, timeLimit });
await worker.run();
