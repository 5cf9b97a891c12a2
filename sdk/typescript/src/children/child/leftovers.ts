// Keeps what a job leaves behind in a child process from harming later attempts.

import { AsyncLocalStorage } from "node:async_hooks";
import type { ChildProcess } from "node:child_process";
import { subscribe } from "node:diagnostics_channel";
import { closeSync, openSync } from "node:fs";
import { devNull } from "node:os";
import { setTimeout } from "../../clock.js";
import type { Job } from "../../job.js";
import { reasonOf } from "../../reason.js";
import type { FromChild } from "../child-protocol.js";

type Send = (message: FromChild) => void;
type Handler = (job: Job) => unknown;

/** The attempt that has started a timer or promise. It is weak, because a connection can keep it forever. */
const origin = new AsyncLocalStorage<{ id: string; job: WeakRef<Job> }>();

export function withOrigin(handler: Handler): Handler {
  return (job) => origin.run({ id: job.id, job: new WeakRef(job) }, handler, job);
}

/**
 * Postpones a crash that an earlier job causes, so that the running job can finish. That is limited to graceMs,
 * because the job may wait for the code that has thrown, such as a shared connection.
 */
export function watchErrors(running: () => Job | undefined, graceMs: number, send: Send): void {
  const exit = process.exit.bind(process);
  process.on("uncaughtExceptionMonitor", (error) => {
    if (process.listenerCount("uncaughtException") > 0) return;
    const [from, job] = [origin.getStore(), running()];
    if (!from || !job || from.job.deref() === job) return send({ fastqueue: "uncaught", reason: reasonOf(error) });
    const reason = `left by job ${from.id}: ${reasonOf(error)}`;
    process.once("uncaughtException", () => send({ fastqueue: "leftover", reason: `an uncaught exception, ${reason}` }));
    setTimeout(() => {
      send({ fastqueue: "uncaught", reason });
      exit(1);
    }, graceMs).unref();
  });
}

/** Reports whether this process has fewer free file descriptors than count. */
export function lacksDescriptors(count: number): boolean {
  const opened: number[] = [];
  try {
    while (opened.length < count) opened.push(openSync(devNull, "r"));
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EMFILE";
  } finally {
    for (const fd of opened) closeSync(fd);
  }
}

/** Returns a function that goes back to the current working directory. */
export function keepDirectory(): () => void {
  const directory = unlessDeleted(() => process.cwd());
  return () => directory && unlessDeleted(() => process.chdir(directory));
}

function unlessDeleted<T>(use: () => T): T | undefined {
  try {
    return use();
  } catch {
    return undefined;
  }
}

/** After a SIGKILL for this process, nothing else leads the worker to the detached processes that it has started. */
export function watchProcesses(send: Send): void {
  subscribe("child_process", (message) => {
    const started = (message as { process: ChildProcess }).process;
    started.once("spawn", () => send({ fastqueue: "spawned", pid: started.pid as number }));
    started.once("exit", () => send({ fastqueue: "reaped", pid: started.pid as number }));
  });
}
