import { checkSignal } from "./abort.js";
import { checkNumber, longestTimer } from "./check.js";
import type { Plan } from "./engine/protocol.js";
import { invalid } from "./errors.js";
import type { Middleware } from "./middleware.js";
import { isModule, type Module, moduleUrl } from "./module.js";
import type { Logger } from "./settings.js";

/** How the jobs of one queue run. Times are seconds. */
export interface HandlerOptions {
  /**
   * How many jobs of the queue run at a time. They share the event loop, so CPU-bound jobs need `processes` instead.
   * Default: 1, or all slots of a Worker that has its own concurrency.
   */
  concurrency?: number | undefined;
  /**
   * Seconds until other workers get the jobs of a worker that has died, from 2 to 43,200. Jobs can take longer.
   * Default: 30, whatever the setting of the queue is.
   */
  visibilityTimeout?: number | undefined;
  /**
   * Seconds after which `job.signal` aborts. A child process is killed half a second later. Nothing interrupts a
   * function in the main thread: its attempt has failed two seconds later, and it may go on beside its retry.
   * Default: no limit.
   */
  timeLimit?: number | undefined;
  /**
   * Whether a job that was cancelled or has lost its lease counts towards the concurrency until its handler returns
   * or reaches the time limit. Use it if the concurrency protects a resource, such as a GPU.
   * Default: false, so another job gets the slot after two seconds.
   */
  keepSlot?: boolean | undefined;
  /**
   * The number of child processes, up to 1,000. Each runs one job at a time. The handler must be a module, and the
   * children share no variables with this process. Default: the concurrency for a module, and none for a function.
   * The queues of a Worker with a concurrency share their children, and each child imports all their modules.
   */
  processes?: number | undefined;
  /** Replaces a child process after this many jobs, against leaks. Each new one imports the module. Default: no limit. */
  jobsPerProcess?: number | undefined;
  /** Seconds in which a child process must start and import its modules. At its start, the worker otherwise fails. Default: 30. */
  importTimeout?: number | undefined;
}

/** What all queues of a worker have in common. Times are seconds. */
export interface RunOptions {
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
  /**
   * Ends the worker when none of its queues has a ready or leased job. A paused queue counts as empty.
   * Delayed jobs are not waited for, and that includes retries. Default: false.
   */
  untilEmpty?: boolean | undefined;
  /**
   * Wraps every handler. A function cannot reach child processes, so give them a module whose default export is the
   * function. Default: none.
   */
  middleware?: Middleware | Module | undefined;
}

/** The options of `queue.work`. */
export interface WorkOptions extends HandlerOptions, RunOptions {}

export interface WorkerOptions extends RunOptions {
  /** How many jobs of all queues together run at a time. Default: none, so each queue has only its own limit. */
  concurrency?: number | undefined;
  /**
   * Which queue gets a free slot. With "added", it is the first one that has a job, so a busy queue starves those
   * that were added after it. It needs concurrency. Default: "turns".
   */
  order?: "turns" | "added" | undefined;
}

/** @internal */
export const handlerOptionNames = [
  "concurrency",
  "visibilityTimeout",
  "timeLimit",
  "processes",
  "jobsPerProcess",
  "importTimeout",
  "keepSlot",
];
/** @internal */
export const runOptionNames = ["drainTime", "signal", "handleSignals", "logger", "untilEmpty", "middleware"];

/** @internal */
export function checkWorkerOptions(options: WorkerOptions): void {
  const { concurrency, order, drainTime = 30, signal, middleware } = options;
  checkSignal(signal);
  checkNumber("drainTime", drainTime, 0, Infinity);
  for (const name of ["handleSignals", "untilEmpty"] as const) {
    if (options[name] !== undefined && typeof options[name] !== "boolean") throw invalid(`${name} must be true or false.`);
  }
  if (concurrency !== undefined) checkNumber("concurrency", concurrency, 1, 100_000);
  if (order !== undefined && order !== "turns" && order !== "added") throw invalid('order must be "turns" or "added".');
  if (order && !concurrency) throw invalid("order needs the option concurrency, because only then do the queues share slots.");
  if (isModule(middleware)) moduleUrl(middleware);
  else if (middleware !== undefined && typeof middleware !== "function") throw invalid("middleware must be a function or a module.");
}

/** @internal */
export function planOf(queue: string, handler: unknown, options: HandlerOptions, worker: WorkerOptions): Plan {
  const { visibilityTimeout = 30, timeLimit = Infinity, processes, jobsPerProcess, importTimeout } = options;
  const { concurrency = processes ?? worker.concurrency ?? 1, keepSlot = false } = options;
  if (typeof keepSlot !== "boolean") throw invalid("keepSlot must be true or false.");
  const example = 'such as new URL("./handler.js", import.meta.url)';
  if (isModule(handler)) {
    moduleUrl(handler);
    if (checkNumber("processes", processes ?? concurrency, 1, 1000) !== concurrency) {
      throw invalid("Each child process runs one job at a time, so give processes without concurrency.");
    }
    if (typeof worker.middleware === "function") {
      throw invalid(`A function cannot reach a child process. Give middleware as a module that exports it as default, ${example}.`);
    }
  } else if (typeof handler !== "function") {
    throw invalid("The handler must be the function that runs a job, or a module that exports it as default.");
  } else if ((processes ?? jobsPerProcess ?? importTimeout) !== undefined) {
    throw invalid(`A function cannot reach a child process. Give the handler as a module that exports it as default, ${example}.`);
  }
  return {
    queue,
    concurrency: Math.floor(Math.min(checkNumber("concurrency", concurrency, 1, 100_000), worker.concurrency ?? Infinity)),
    leaseMs: 1000 * Math.ceil(checkNumber("visibilityTimeout", visibilityTimeout, 2, 43_200)),
    timeLimitMs: timeLimit === Infinity ? Infinity : 1000 * checkNumber("timeLimit", timeLimit, 0.001, longestTimer),
    drainMs: 1000 * (worker.drainTime ?? 30),
    keepSlot,
    untilEmpty: worker.untilEmpty ?? false,
    children: isModule(handler)
      ? {
          module: moduleUrl(handler),
          middleware: isModule(worker.middleware) ? moduleUrl(worker.middleware) : undefined,
          maxJobs: checkNumber("jobsPerProcess", jobsPerProcess ?? Infinity, 1, Infinity),
          importMs: 1000 * checkNumber("importTimeout", importTimeout ?? 30, 0.001, longestTimer),
        }
      : undefined,
  };
}
