import { AsyncResource } from "node:async_hooks";
import type { Worker } from "node:worker_threads";
import { checkSignal, onAbort } from "./abort.js";
import type { Task } from "./attempt.js";
import { checkNumber, checkOptions, longestTimer } from "./check.js";
import { Dispatcher, Runner } from "./dispatcher.js";
import { FastQueueError, invalid, toError } from "./errors.js";
import type { Command, Notice, Plan } from "./protocol.js";
import type { Connection } from "./queue.js";
import type { Logger } from "./settings.js";
import { onStopSignal } from "./signals.js";
import { startThread } from "./start-thread.js";

/** Times are seconds. */
export interface WorkOptions {
  /** How many jobs run at a time. They share the event loop, so CPU-bound jobs need more processes instead. Default: 1. */
  concurrency?: number | undefined;
  /**
   * Seconds until other workers get the jobs of a worker that has died, from 2 to 43,200. Jobs can take longer.
   * Default: 30, whatever the setting of the queue is.
   */
  visibilityTimeout?: number | undefined;
  /**
   * Seconds after which `job.signal` aborts. Two seconds later, the attempt has failed.
   * Nothing interrupts the handler, so pass the signal on to what it awaits. Default: no limit.
   */
  timeLimit?: number | undefined;
  /**
   * Seconds that running jobs get after a stop. Then their signals abort, and they use no attempt.
   * Keep it below the time after which your platform kills the process. Default: 30.
   */
  drainTime?: number | undefined;
  /** Stops the worker, like SIGTERM. Await `work` afterwards, because its running jobs continue. Default: none. */
  signal?: AbortSignal | undefined;
  /**
   * Whether SIGTERM and SIGINT stop the worker. Default: true.
   * Set it to false in an application with its own shutdown, which then aborts `signal` and awaits `work` before it exits.
   */
  handleSignals?: boolean | undefined;
  /** Gets warnings, such as failed jobs and lost connections. Default: that of the client. */
  logger?: Logger | undefined;
}

/** How long an exit of the process waits for the last writes. */
const exitMs = 2000;

interface Member {
  runner: Runner;
  logger: Logger;
  finish: (error: Error | undefined) => void;
}

let current: StreamThread | undefined;
let workers = 0;

/** @internal */
export async function work(connection: Connection, what: Omit<Task, "context">, options: WorkOptions): Promise<void> {
  const task = { ...what, context: new AsyncResource("fastqueue.work") };
  const runner = new Runner(++workers, task, planOf(task, options));
  const { signal, handleSignals = true, logger: target = connection.logger } = options;
  const logger = { warn: AsyncResource.bind((text: string) => target.warn(text)) };
  if (signal?.aborted) return;
  current ??= new StreamThread();
  const thread = current;
  const stop = (drainMs: number, isSignal: boolean) => {
    runner.isStopping = true;
    thread.post({ type: "stop", worker: runner.id, drainMs, isSignal });
  };
  // An application that handles the stop signal passes it on in this way.
  const ignoreAbort = signal && onAbort(signal, () => stop(runner.plan.drainMs, !handleSignals));
  const ignoreSignals = handleSignals ? onStopSignal((isRepeated) => stop(isRepeated ? 0 : runner.plan.drainMs, true)) : undefined;
  const error = await new Promise<Error | undefined>((finish) => thread.start(connection, { runner, logger, finish }));
  ignoreSignals?.();
  ignoreAbort?.();
  if (error) throw error;
}

function planOf(task: Task, options: WorkOptions): Plan {
  if (typeof task.handler !== "function") throw invalid("The first argument of work must be the function that runs a job.");
  checkOptions(options, ["concurrency", "visibilityTimeout", "timeLimit", "drainTime", "signal", "handleSignals", "logger"]);
  const { concurrency = 1, visibilityTimeout = 30, timeLimit = Infinity, drainTime = 30, signal, handleSignals = true } = options;
  checkSignal(signal);
  if (typeof handleSignals !== "boolean") throw invalid("handleSignals must be true or false.");
  return {
    queue: task.queue,
    concurrency: Math.floor(checkNumber("concurrency", concurrency, 1, 100_000)),
    leaseMs: 1000 * Math.ceil(checkNumber("visibilityTimeout", visibilityTimeout, 2, 43_200)),
    timeLimitMs: timeLimit === Infinity ? Infinity : 1000 * checkNumber("timeLimit", timeLimit, 0.001, longestTimer),
    drainMs: 1000 * checkNumber("drainTime", drainTime, 0, Infinity),
  };
}

/** The thread that all workers of the process share. It ends with the last one. */
class StreamThread {
  readonly #thread: Worker;
  readonly #members = new Map<number, Member>();
  readonly #dispatcher = new Dispatcher((command) => this.post(command));

  constructor() {
    try {
      this.#thread = startThread();
    } catch (error) {
      throw threadError(error as Error);
    }
    this.#thread.on("message", (notice: Notice) => this.#handle(notice));
    this.#thread.on("error", (error) => {
      for (const member of this.#members.values()) this.#finish(member, threadError(error));
    });
    process.on("exit", this.#onExit);
  }

  start({ id: client, settings }: Connection, member: Member): void {
    const { runner } = member;
    this.#members.set(runner.id, member);
    this.#dispatcher.add(runner);
    this.post({ type: "start", worker: runner.id, client, settings, plan: runner.plan });
  }

  post(command: Command): void {
    this.#thread.postMessage(command);
  }

  #handle(notice: Notice): void {
    if (notice.type === "confirmed") this.#dispatcher.confirmed(notice.id, notice.leased);
    else if (notice.type === "tell") this.#dispatcher.tell(notice.id, notice.cause);
    else if (notice.type === "release") this.#dispatcher.release(notice.id);
    else {
      const member = this.#members.get(notice.worker);
      if (!member) return;
      if (notice.type === "jobs") this.#dispatcher.offer(member.runner, notice);
      else if (notice.type === "log") member.logger.warn(`fastqueue: queue ${member.runner.plan.queue}: ${notice.text}`);
      else if (notice.type === "ended") this.#finish(member, notice.failure && toError(notice.failure));
      else {
        member.runner.isPaused = true;
        this.#dispatcher.resume();
      }
    }
  }

  #finish({ runner, finish }: Member, error: Error | undefined): void {
    runner.isStopping = true;
    this.#members.delete(runner.id);
    this.#dispatcher.remove(runner);
    if (this.#members.size === 0) {
      current = undefined;
      process.off("exit", this.#onExit);
      void this.#thread.terminate();
    }
    finish(error);
  }

  /**
   * After process.exit or an uncaught exception, finished jobs are still deleted, and those that have not begun return.
   * Running jobs lose their leases as in any crash, which lets their last attempts run alone.
   */
  readonly #onExit = (): void => {
    const finished = new Int32Array(new SharedArrayBuffer(4));
    this.post({ type: "exit", finished });
    Atomics.wait(finished, 0, 0, exitMs);
    for (const { runner, logger } of this.#members.values()) {
      if (runner.slotsInUse === 0) continue;
      const advice = "Stop the worker and await work before process.exit";
      logger.warn(`fastqueue: queue ${runner.plan.queue}: the process exits while ${runner.slotsInUse} jobs run. ${advice}`);
    }
  };
}

function threadError(error: NodeJS.ErrnoException): Error {
  const isMissing = /MODULE_NOT_FOUND|ERR_INVALID_URL/.test(error.code ?? "");
  const advice = isMissing ? ' If you use a bundler, mark the package "fastqueue" as external.' : "";
  const detail = `The thread of the worker has failed: ${error.message}.${advice}`;
  return Object.assign(new FastQueueError({ code: "thread_failed", detail }), { cause: error });
}
