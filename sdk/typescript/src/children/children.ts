import { clearTimeout, setTimeout } from "../clock.js";
import type { Channel, Running } from "../engine/attempt.js";
import type { Cell, ChildPlan, Plan, Pushed } from "../engine/protocol.js";
import { invalid } from "../errors.js";
import { Child, type ChildOwner, type Codecs, modulesOf } from "./child-process.js";
import { childKey, childVariable, type Setup } from "./child-protocol.js";

/** Before a child is replaced that has ended without a job. It grows while no child can start. */
const restartPauseMs = 1000;
const longestRestartPauseMs = 10_000;

/** A queue whose jobs run in children. */
export interface Served extends Codecs {
  plan: Plan & ChildPlan;
}

interface Owner {
  log(text: string): void;
  /** `usable` has changed. */
  changed(): void;
  fail(error: Error): void;
}

/** Throws in a child process, where a worker could start children without end. */
export function rejectInChild(): void {
  const report = (globalThis as { [childKey]?: (detail: string) => void })[childKey];
  if (!report && !process.env[childVariable]) return;
  const detail = "A module that child processes import starts a worker itself. Move the handler to a file that does not call work or run.";
  report?.(detail);
  throw invalid(detail, "import_failed");
}

/** Keeps the child processes of one queue, or of all queues that share slots, at their number. */
export class Children implements ChildOwner {
  /** No child is replaced. */
  isStopping = false;
  readonly #queues: Served[];
  readonly #size: number;
  readonly #maxJobs: number;
  readonly #importMs: number;
  readonly #setup: Setup;
  readonly #owner: Owner;
  readonly #all = new Set<Child>();
  readonly #usable = new Set<Child>();
  readonly #idle = new Set<Child>();
  readonly #timers = new Set<NodeJS.Timeout>();
  #onStarted: (() => void) | undefined;
  #failedStarts = 0;

  /** It has a child for each slot of the queues, but no more than sharedSlots. */
  constructor(queues: Served[], sharedSlots: number, owner: Owner) {
    const plans = queues.map(({ plan }) => plan);
    const slots = plans.reduce((sum, plan) => sum + plan.concurrency, 0);
    this.#queues = queues;
    this.#size = Math.min(slots, sharedSlots);
    this.#maxJobs = Math.min(...plans.map((plan) => plan.maxJobs));
    this.#importMs = Math.max(...plans.map((plan) => plan.importMs));
    this.#setup = {
      queues: queues.map(({ plan: { queue, module }, payload, result, app }) => {
        return {
          queue,
          module,
          isText: payload.isText,
          hasPayloadSchema: payload.hasSchema,
          hasResultSchema: result.hasSchema,
          isOfApp: Boolean(app),
        };
      }),
      middleware: plans[0]?.middleware,
      lifespan: plans[0]?.lifespan,
      leaseMs: Math.min(...plans.map((plan) => plan.leaseMs)),
    };
    this.#owner = owner;
  }

  /** How many children are idle or run a job. */
  get usable(): number {
    return this.#usable.size;
  }

  get hasIdle(): boolean {
    return this.#idle.size > 0;
  }

  /** Resolves when all children have imported their modules. Otherwise the owner gets an error. */
  start(): Promise<void> {
    return new Promise((resolve) => {
      this.#onStarted = resolve;
      for (let i = 0; i < this.#size; i++) this.#spawn();
    });
  }

  /** Gives a job of the queue with this index to a child. Needs hasIdle. */
  attempt(queue: number, message: Pushed, cell: Cell, channel: Channel): Running {
    const child = this.#idle.values().next().value as Child;
    this.#idle.delete(child);
    return child.attempt(queue, this.#queues[queue] as Served, message, cell, channel);
  }

  /** Resolves when all children have exited. */
  async close(): Promise<void> {
    this.isStopping = true;
    for (const timer of this.#timers) clearTimeout(timer);
    for (const child of this.#all) child.dismiss();
    await Promise.all([...this.#all].map((child) => child.exited));
  }

  damaged(reason: string): void {
    this.#owner.log(`a child process is replaced after ${reason}`);
  }

  idle(child: Child): void {
    if (child.isDamaged || child.jobs >= this.#maxJobs) {
      child.dismiss();
      this.#replace(child, 0);
      return;
    }
    this.#idle.add(child);
    if (child.jobs > 0) return;
    this.#failedStarts = 0;
    this.#usable.add(child);
    this.#owner.changed();
    if (this.usable < this.#size) return;
    this.#onStarted?.();
    this.#onStarted = undefined;
  }

  gone(child: Child, reason: string | undefined): void {
    this.#all.delete(child);
    if (child.isReady && !child.unusable) {
      if (reason) this.#owner.log(`an idle child process ${reason}`);
      if (this.#usable.has(child)) this.#replace(child, child.jobs === 0 ? restartPauseMs : 0);
      return;
    }
    const detail = child.unusable ?? `The module ${modulesOf(this.#setup)} was not imported, because the child process ${reason}`;
    // A stop signal for all processes can end a child before it can ignore that.
    const isFatal = child.isReady || (this.#onStarted !== undefined && !/by SIG(TERM|INT)\.$/.test(detail));
    this.#remove(child);
    this.#startFailed(detail, isFatal);
  }

  /** A worker that has started goes on with its other children, however long the cause lasts. */
  #startFailed(detail: string, isFatal: boolean): void {
    if (this.isStopping) return;
    if (isFatal) this.#owner.fail(invalid(detail, "import_failed"));
    else this.#owner.log(`a child process has not started, will try again: ${detail}`);
    this.#spawnAfter(Math.min(restartPauseMs * Math.ceil(++this.#failedStarts / this.#size), longestRestartPauseMs));
  }

  #replace(child: Child, pauseMs: number): void {
    this.#remove(child);
    this.#spawnAfter(pauseMs);
  }

  #remove(child: Child): void {
    this.#idle.delete(child);
    if (this.#usable.delete(child)) this.#owner.changed();
  }

  #spawnAfter(pauseMs: number): void {
    if (this.isStopping) return;
    const timer = setTimeout(() => {
      this.#timers.delete(timer);
      this.#spawn();
    }, pauseMs);
    this.#timers.add(timer);
  }

  #spawn(): void {
    if (this.isStopping) return;
    try {
      this.#all.add(new Child(this.#setup, this.#importMs, this));
    } catch (error) {
      const advice = 'If you use a bundler, mark the package "fastqueue" as external.';
      this.#startFailed(`A child process has not started: ${(error as Error).message}. ${advice}`, this.#onStarted !== undefined);
    }
  }
}
