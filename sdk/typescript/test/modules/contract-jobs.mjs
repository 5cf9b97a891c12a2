// The handler of contract-worker.mjs.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, writeSync } from "node:fs";
import { get } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { GiveUp, isFailure, RetryAfter } from "../../dist/index.js";
import { program } from "./contract-program.mjs";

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
  program,
  fail(_job, _name, text) {
    throw new Error(text);
  },
  panic: (job) => job.missing.field,
  crash(job, name) {
    process.kill(Number(process.env.CONTRACT_WORKER), "SIGKILL");
    actions.block(job, name, 100); // a child process ends with its worker
  },
  "give-up"(_job, _name, text) {
    throw new GiveUp(text);
  },
  snooze() {
    throw new RetryAfter(1);
  },
  async ask(_job, _name, argument) {
    const [url, pause, how] = argument.split(" ");
    const [response] = await once(get(url), "response");
    if (response.resume().statusCode !== 429) return;
    const delay = Number(response.headers["retry-after"]);
    if (how === "snooze") throw new RetryAfter(delay, { pause });
    const error = new RetryAfter(delay, new Error("limited"), { pause });
    throw how === "nested" ? new AggregateError([new Error("other"), error]) : error;
  },
  restart: (job, _name, body) => job.restart(body),
  progress: (job, _name, text) => job.progress(text),
  async flow(job, name, text) {
    await runAll(job, name, JSON.parse(text));
    print(`end ${name}`);
  },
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
    job.send(process.env.CONTRACT_QUEUE, `${name}-next ok`);
    return text;
  },
  continue: (job, name) => job.send(job.queue, `${name}-next ok`, { key: name }),
  send(job, name, argument) {
    const [queue, count] = argument.split(" ");
    for (let i = 1; i <= Number(count); i++) job.send(queue, `${name}-${i} ok`);
  },
  history({ lastAttempt, failures, diedIn }, name) {
    const error = failures.at(-1)?.error.match(/failure-\d+/)?.[0];
    print(`history ${name} ${lastAttempt} ${failures.length} ${diedIn ?? "-"} ${error ?? "-"}`);
    throw new Error(`failure-${failures.length + 1}`);
  },
  output: (job, _name, text) => job.output(`${text}\n`),
  spill(job, name, text) {
    actions.output(job, name, text);
    throw new Error("spilled");
  },
  async chatter(job, name, file) {
    let count = 0;
    const writeLine = () => existsSync(file) || job.output(`${++count}\n`);
    await until(job, name, writeLine, 10);
    job.output("last\n");
  },
  flood(job, _name, count) {
    for (let i = 0; i < Number(count); i++) job.output(`${"€".repeat(341)}\n`);
    job.output("last\n");
  },
  async persist(job, name, seconds) {
    await until(job, name, () => false).catch(() => sleep(1000 * seconds));
    print(`left ${name}`);
  },
  async linger(job, name, seconds) {
    await actions.persist(job, name, seconds);
    throw new Error("lingered");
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

const specials = { "not-json": Number.NaN };
const kinds = { StepFailedError: "step", SignalTimeoutError: "timeout", ChildFailedError: "child" };

const listOf = (results) => `[${results.map((result) => (isFailure(result) ? "failed" : result || "null"))}]`;

/** These return the text for the line "got". */
const durable = {
  async step(job, name, op) {
    const run = async () => {
      print(`run ${name} ${op.name} ${job.lastAttempt}`);
      await runAll(job, name, op.do);
      return op.size ? "x".repeat(op.size) : (specials[op.special] ?? op.value);
    };
    const onRollback = op.queue && [op.queue, op.name];
    const value = await job.step(op.name, run, { attempts: op.attempts, timeout: op.seconds, onRollback, commit: op.commit });
    if (op.special) return false;
    return op.size ? value.length : JSON.stringify(value ?? null);
  },
  wait: async (job, _name, op) => (await job.wait(op.name, op.seconds)) ?? null,
  wait_for: async (job, _name, op) => JSON.stringify((await job.waitFor(op.name, op.seconds ?? Infinity)) ?? null),
  call: async (job, _name, op) => listOf([await job.call(op.name, op.queue, op.items[0], { group: op.group })]),
  async call_many(job, _name, op) {
    const children = op.items.map((data) => ({ data, group: op.group }));
    return listOf(await job.callMany(op.name, op.queue, children, { returnErrors: op.errors }));
  },
};

const others = {
  async wait_any(job, name, op) {
    const signal = await job.waitAny(op.items, Infinity);
    print(`got ${name} ${signal.name} ${JSON.stringify(signal.value)}`);
  },
  has: (job, name, op) => print(`has ${name} ${op.name} ${job.has(op.name)}`),
  async try(job, name, op) {
    try {
      await runAll(job, name, op.do);
    } catch (error) {
      if (!isFailure(error)) throw error;
      print(`caught ${name} ${kinds[error.name]} ${error.step}`);
      await runAll(job, name, op.else);
      if (op.errors) throw error;
    }
  },
  swallow: (job, name, op) => runAll(job, name, op.do).catch(() => {}),
  start(job, name, op) {
    others.swallow(job, name, op);
    return op.seconds === 0 ? undefined : sleep(300);
  },
  async race(job, name, op) {
    const isLate = await Promise.race([others.swallow(job, name, op), sleep(1000 * op.seconds, true)]);
    if (isLate) await runAll(job, name, op.else);
  },
  together: (job, name, op) => Promise.all(op.do.map((one) => runAll(job, name, [one]))),
  if: (job, name, op) => runAll(job, name, existsSync(op.file) ? op.do : op.else),
};

async function runAll(job, name, operations = []) {
  for (const op of operations) {
    if (typeof op === "string") await act(job, name, op.split(" "));
    else if (op.op in durable) print(`got ${name} ${op.name} ${await durable[op.op](job, name, op)}`);
    else await others[op.op](job, name, op);
  }
}

const act = (job, name, [action, ...argument]) => actions[action](job, name, argument.join(" "));

export async function batch(jobs) {
  print(`batch ${jobs.map((job) => job.data.split(" ")[0]).join(" ")}`);
  const results = [];
  for (const job of jobs) {
    const [name, ...words] = job.data.split(" ");
    if (words[0] === "omit") continue;
    const raises = words[0] === "raise";
    try {
      results.push(await act(job, name, words.slice(raises ? 1 : 0)));
    } catch (error) {
      if (raises) throw error;
      results.push(error);
    }
  }
  return results;
}

export default function (job) {
  const [name, ...words] = job.data.split("\n", 1)[0].split(" ");
  print(`begin ${name} ${process.pid}`);
  return act(job, name, words);
}
