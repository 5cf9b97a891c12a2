import { Child, type ChildOwner, type Codecs } from "./child-process.js";
import { childKey, childVariable, type Setup } from "./child-protocol.js";
import { clearTimeout, setTimeout } from "./clock.js";
import { invalid } from "./errors.js";
import type { ChildPlan, Plan } from "./protocol.js";

/** After the start, the worker fails if each of its children could not be replaced this many times in a row. */
const maxFailedStarts = 3;
/** Before a child is replaced that has ended without a job. */
const restartPauseMs = 1000;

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

/** Keeps the child processes of one queue at their number. */
export class Children implements ChildOwner {
  /** No child is replaced. */
  isStopping = false;
  readonly #plan: Plan & ChildPlan;
  readonly #codecs: Codecs;
  readonly #owner: Owner;
  readonly #all = new Set<Child>();
  readonly #usable = new Set<Child>();
  readonly #idle = new Set<Child>();
  readonly #timers = new Set<NodeJS.Timeout>();
  #onStarted: (() => void) | undefined;
  #failedStarts = 0;

  constructor(plan: Plan & ChildPlan, codecs: Codecs, owner: Owner) {
    this.#plan = plan;
    this.#codecs = codecs;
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
      for (let i = 0; i < this.#plan.concurrency; i++) this.#spawn();
    });
  }

  /** Needs hasIdle. */
  take(): Child {
    const child = this.#idle.values().next().value as Child;
    this.#idle.delete(child);
    return child;
  }

  /** Resolves when all children have exited. */
  async close(): Promise<void> {
    this.isStopping = true;
    for (const timer of this.#timers) clearTimeout(timer);
    for (const child of this.#all) child.dismiss();
    await Promise.all([...this.#all].map((child) => child.exited));
  }

  idle(child: Child): void {
    if (child.jobs >= this.#plan.maxJobs) {
      child.dismiss();
      this.#replace(child, 0);
      return;
    }
    this.#idle.add(child);
    if (child.jobs > 0) return;
    this.#failedStarts = 0;
    this.#usable.add(child);
    this.#owner.changed();
    if (this.usable < this.#plan.concurrency) return;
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
    const detail = child.unusable ?? `The module ${this.#plan.module} was not imported, because the child process ${reason}`;
    // A stop signal for all processes can end a child before it can ignore that.
    const isFatal = child.isReady || (this.#onStarted && !/by SIG(TERM|INT)\.$/.test(detail));
    if (!this.isStopping) {
      if (isFatal || ++this.#failedStarts >= maxFailedStarts * this.#plan.concurrency) this.#owner.fail(invalid(detail, "import_failed"));
      else this.#owner.log(`a child process has not started, will try again: ${detail}`);
    }
    this.#replace(child, restartPauseMs);
  }

  #replace(child: Child, pauseMs: number): void {
    this.#idle.delete(child);
    if (this.#usable.delete(child)) this.#owner.changed();
    if (this.isStopping) return;
    const timer = setTimeout(() => {
      this.#timers.delete(timer);
      this.#spawn();
    }, pauseMs);
    this.#timers.add(timer);
  }

  #spawn(): void {
    if (this.isStopping) return;
    const { queue, module, middleware, leaseMs, importMs } = this.#plan;
    const { payload, result } = this.#codecs;
    const schemas = { isText: payload.isText, hasPayloadSchema: payload.hasSchema, hasResultSchema: result.hasSchema };
    const setup: Setup = { queue, module, middleware, leaseMs, ...schemas };
    try {
      this.#all.add(new Child(setup, importMs, this.#codecs, this));
    } catch (error) {
      const advice = 'If you use a bundler, mark the package "fastqueue" as external.';
      this.#owner.fail(invalid(`A child process has not started: ${(error as Error).message}. ${advice}`, "import_failed"));
    }
  }
}
