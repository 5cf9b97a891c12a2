import { checkOptions } from "./check.js";
import { type Assignment, assign, work } from "./engine/work.js";
import { invalid } from "./errors.js";
import type { Job } from "./job.js";
import type { Module } from "./module.js";
import type { Queue } from "./queue.js";
import { checkWorkerOptions, type HandlerOptions, handlerOptionNames, runOptionNames, type WorkerOptions } from "./work-options.js";

/** Runs the jobs of several queues, which can share slots and stop together. For one queue, `queue.work` is shorter. */
export class Worker {
  readonly #options: WorkerOptions;
  readonly #assignments: Assignment[] = [];
  #isRunning = false;

  constructor(options: WorkerOptions = {}) {
    checkOptions(options, ["concurrency", "order", ...runOptionNames]);
    checkWorkerOptions(options);
    this.#options = { ...options };
  }

  /** Adds a queue before `run`. The handler is a function, or a module for child processes that exports one as default. */
  add<In, Out, Sent, Returned>(
    queue: Queue<In, Out, Sent, Returned>,
    handler: ((job: Job<NoInfer<In>, NoInfer<Sent>>) => NoInfer<Returned> | PromiseLike<NoInfer<Returned>>) | Module,
    options: HandlerOptions = {},
  ): this {
    if (this.#isRunning) throw invalid("The worker is running. Add all queues before run.");
    if (!queue?.parts?.connection)
      throw invalid("The first argument of add must be a queue, such as client.queue(name). For a job of an App, use app.work.");
    checkOptions(options, handlerOptionNames);
    const added = assign(queue.parts, handler, options, this.#options);
    if (this.#assignments.some((other) => areRivals(added, other))) {
      throw invalid(`Queue ${queue.name} has two handlers, and each job would go to either one. Give each type of job its own queue.`);
    }
    this.#assignments.push(added);
    return this;
  }

  /** Runs jobs like `queue.work`. If one queue fails, the others stop gracefully, and the error is thrown. */
  async run(): Promise<void> {
    if (this.#isRunning) throw invalid("The worker is already running.");
    if (this.#assignments.length === 0) throw invalid("The worker has no queue. Call add before run.");
    this.#isRunning = true;
    try {
      await work(this.#assignments, this.#options);
    } finally {
      this.#isRunning = false;
    }
  }
}

/** Reports whether two different handlers have the same queue of the same cluster. */
function areRivals(a: Assignment, b: Assignment): boolean {
  const isSameQueue = a.queue === b.queue && String(a.connection.settings.urls) === String(b.connection.settings.urls);
  return isSameQueue && (a.plan.children?.module ?? a.handler) !== (b.plan.children?.module ?? b.handler);
}
