// The entry of a child process. It imports the handler, and runs one job at a time.

import { AsyncResource } from "node:async_hooks";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { clearTimeout, setTimeout } from "../../clock.js";
import { Attempt, type Task } from "../../engine/attempt.js";
import { Progress } from "../../engine/progress.js";
import type { Call } from "../../engine/protocol.js";
import { startThread } from "../../engine/start-thread.js";
import { RetryAfter } from "../../job.js";
import { openLifespan } from "../../lifespan.js";
import { type Middleware, wrap } from "../../middleware.js";
import { importFunction } from "../../module.js";
import type { Queue } from "../../queue.js";
import { Trace } from "../../trace.js";
import { Codec } from "../../values/codec.js";
import type { Stored } from "../../values/types.js";
import { isSameValue } from "../../values/types.js";
import { fatal } from "../../verdict.js";
import { log } from "../../warnings.js";
import {
  childKey,
  childVariable,
  type FromChild,
  type LastWords,
  lastWordsFd,
  type PortableError,
  type QueueSetup,
  retireMs,
  type Setup,
  type ToChild,
} from "../child-protocol.js";
import { hasStartedSince, killDescendants } from "../process-tree.js";
import { writeSpill } from "../spill.js";
import { keepDirectory, lacksDescriptors, watchErrors, watchProcesses, withOrigin } from "./leftovers.js";

/** An ending that is unsent for this long is spilled. A kill comes 500 ms after the time limit. */
const spillMs = 100;
/** A job can fail with some descriptors left, because a call such as spawn needs several. */
const descriptorsAfterFailure = 32;

const setup: Setup = JSON.parse(process.argv.splice(2)[0] as string);
const write = (process.send as (message: FromChild, sent: () => void) => void).bind(process);
const send = (message: FromChild) => write(message, () => {});
const exit = process.exit.bind(process);
const calls = new Map<number, { resolve(value: unknown): void; reject(thrown: unknown): void }>();
let lastCall = 0;
let attempt: Attempt | undefined;
let unsent: LastWords | undefined;
let closeLifespan: (() => Promise<unknown>) | undefined;

delete process.env[childVariable];
process.send = undefined; // modules would take the worker for a process manager
Object.assign(globalThis, { [childKey]: (detail: string) => send({ fastqueue: "unusable", detail }) });
ignoreStops();
watchErrors(() => attempt, setup.leaseMs, send);
watchProcesses(send);
process.on("exit", () => {
  killDescendants(process.pid);
  if (unsent && process.connected) writeFileSync(lastWordsFd, JSON.stringify(unsent));
});
process.on("disconnect", async () => {
  if (closeLifespan) await closeLifespan().catch((error) => log(console, error.message));
  setTimeout(exit, retireMs).unref();
  Trace.flush();
});

const watchdog = startThread("../children/child/watchdog.js");
watchdog.postMessage(setup);

/** The worker decides when a job ends, also if a stop signal reaches all processes. */
function ignoreStops(): void {
  for (const name of ["SIGTERM", "SIGINT"] as const) {
    const others = process.listeners(name);
    process.on(name, () => {});
    for (const listener of others) process.off(name, listener);
  }
}

function sendEnding(number: number, message: FromChild): void {
  unsent = { number, message };
  const timer = setTimeout(() => writeSpill({ number, message }), spillMs);
  write(message, () => {
    clearTimeout(timer);
    if (unsent?.message === message) unsent = undefined;
  });
}

function ask(call: Call, post: (message: FromChild) => void = send): Promise<unknown> {
  return new Promise((resolve, reject) => {
    calls.set(++lastCall, { resolve, reject });
    post({ fastqueue: "call", id: lastCall, call });
  });
}

function errorOf(thrown: PortableError): unknown {
  if (typeof thrown === "string") return thrown;
  return thrown.name === "GiveUp" ? fatal(thrown.reason) : new RetryAfter(thrown.seconds, thrown.reason);
}

/** Schemas cannot pass between processes, so the worker applies them. */
function codecsOfWorker(setup: QueueSetup): Pick<Task, "payload" | "result" | "isCheckedByWorker"> {
  const payload = new Codec("payload", setup.isText);
  const result = new Codec("result", setup.isText, undefined, { hasTypes: setup.hasResultSchema });
  let source: Stored | undefined;
  const read = ({ text, types }: Stored) => ask({ type: "decode", text, types });
  const decode = (text: string, types?: string) => {
    source = { text, types };
    return read(source);
  };
  // A restart with the job's own data stores that payload again, so that the schema does not change it twice.
  const encode = async (value: unknown) => {
    if (source && isSameValue(value, await read(source))) return source;
    const { text, types } = await payload.encode(value);
    return (await ask({ type: "encode", text, types })) as Stored;
  };
  return {
    payload: setup.hasPayloadSchema ? { hasSchema: true, decode, encode, withoutSchema: () => payload } : payload,
    result: setup.hasResultSchema ? { hasSchema: true, isText: setup.isText, encode: (value) => result.encode(value) } : result,
    isCheckedByWorker: setup.hasResultSchema,
  };
}

async function load(one: QueueSetup): Promise<Task> {
  const middleware = setup.middleware ? await importFunction<Middleware>(setup.middleware) : undefined;
  const module = await importFunction<Task["handler"]>(one.module);
  const queue = module.queue as Partial<Queue> | undefined;
  const codecs: ReturnType<typeof codecsOfWorker> = (queue?.name === one.queue && queue.parts) || codecsOfWorker(one);
  const { payload, result, isCheckedByWorker = false } = codecs;
  const handler = withOrigin(wrap(module.default, middleware?.default));
  const app = one.isOfApp ? {} : undefined;
  const context = new AsyncResource("fastqueue.work");
  return { queue: one.queue, payload, result, app, isCheckedByWorker, handler, context };
}

async function start(): Promise<Task[]> {
  const tasks = await Promise.all(setup.queues.map(load));
  if (setup.lifespan) closeLifespan = await openLifespan(setup.lifespan);
  return tasks;
}

function handle(tasks: Task[], message: ToChild): void {
  if (message.fastqueue === "run") {
    let progress: Progress | undefined;
    const next = new Attempt(tasks[message.queue] as Task, message.message, (call) => {
      if (call.type === "checkResult") return ask(call, (question) => sendEnding(message.number, question));
      if (call.type === "log") return send({ fastqueue: "log", queue: message.queue, call });
      if (call.type !== "progress") return ask(call);
      if (!progress) {
        progress = new Progress();
        watchdog.postMessage({ number: message.number, memory: progress.memory });
      }
      return progress.write(call.text);
    });
    const restoreDirectory = keepDirectory();
    const began = process.uptime();
    const run = () =>
      void next.run().then((ending) => {
        attempt = undefined;
        restoreDirectory();
        const hasFailed = ending?.action === "ReturnMessage" && Boolean(ending.fields.Error);
        const isExhausted = lacksDescriptors(hasFailed ? descriptorsAfterFailure : 1);
        if (isExhausted) {
          const reason = `job ${next.id}, because it has run out of file descriptors. Close the files and sockets that jobs open`;
          send({ fastqueue: "leftover", reason });
        }
        const wouldOverlap = hasFailed && (isExhausted || hasStartedSince(began)); // the search needs a descriptor
        sendEnding(message.number, { fastqueue: "end", ending, wouldOverlap, progress: progress?.take() });
      });
    attempt = next;
    if (message.message.Confirm) write({ fastqueue: "begins" }, run);
    else run();
  } else if (message.fastqueue === "tell") {
    attempt?.tell(message.cause);
  } else {
    const call = calls.get(message.id);
    calls.delete(message.id);
    if (message.thrown !== undefined) call?.reject(errorOf(message.thrown));
    else call?.resolve(message.value);
  }
}

Promise.all([start(), once(watchdog, "message")]).then(
  ([tasks]) => {
    watchdog.unref();
    ignoreStops(); // again, because a listener of a module could end a job
    process.on("message", (message: ToChild) => handle(tasks, message));
    send({ fastqueue: "ready" });
  },
  (error: Error) => send({ fastqueue: "unusable", detail: error.message.replace("import_failed: ", "") }),
);
