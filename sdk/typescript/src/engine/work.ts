import { AsyncResource } from "node:async_hooks";
import type { Worker } from "node:worker_threads";
import { onAbort } from "../abort.js";
import { checkOptions } from "../check.js";
import { Children, rejectInChild } from "../children/children.js";
import { FastQueueError, invalid, toError } from "../errors.js";
import { type Middleware, wrap } from "../middleware.js";
import { importFunction, isModule, moduleUrl } from "../module.js";
import type { Connection } from "../queue.js";
import type { Codec } from "../values/codec.js";
import { log, warnOnce } from "../warnings.js";
import {
  checkWorkerOptions,
  type HandlerOptions,
  handlerOptionNames,
  planOf,
  runOptionNames,
  type WorkerOptions,
  type WorkOptions,
} from "../work-options.js";
import type { AppRules } from "./app-rules.js";
import type { Task } from "./attempt.js";
import { Dispatcher, Runner, type SharedSlots } from "./dispatcher.js";
import { pauseLog } from "./pause-log.js";
import type { ChildPlan, Command, Notice, Plan } from "./protocol.js";
import { onStopSignal } from "./signals.js";
import { startThread } from "./start-thread.js";
import { untilEmpty } from "./until-empty.js";

/** How long an exit of the process waits for the last writes. */
const exitMs = 2000;

/** @internal What a worker needs of a Queue. */
export interface QueueParts {
  queue: string;
  connection: Connection;
  payload: Codec;
  result: Codec;
  app?: AppRules;
}

/** @internal Learns when a worker asks a node for the jobs of a queue, and when it begins to stop. */
export interface Observer {
  subscribed(queue: string): void;
  stopping(): void;
}

/** @internal A queue with its handler. */
export interface Assignment extends QueueParts {
  handler: unknown;
  plan: Plan;
}

interface Member {
  runner: Runner;
  connection: Connection;
  log: (text: string, once?: string, isRepeat?: boolean) => void;
  observer: Observer | undefined;
  finish: (error: Error | undefined) => void;
}

let current: StreamThread | undefined;
let workers = 0;

/** @internal The workers that start or run. The clock of a test node waits for them. */
export const runningWorkers = new Map<Assignment[], WorkerOptions>();

/** @internal */
export function assign(parts: QueueParts, handler: unknown, options: HandlerOptions, worker: WorkerOptions): Assignment {
  if (process.versions.bun) throw invalid("Workers need Node.js 26 or newer, so start this one with node. Bun can only send jobs.");
  return { ...parts, handler, plan: planOf(parts.queue, handler, options, worker) };
}

/** @internal */
export async function workOn(parts: QueueParts, handler: unknown, options: WorkOptions): Promise<void> {
  checkOptions(options, [...handlerOptionNames, ...runOptionNames]);
  const worker = { ...options, concurrency: undefined };
  checkWorkerOptions(worker);
  return work([assign(parts, handler, options, worker)], worker);
}

/** @internal Returns the slots that all queues of a worker share, if it has the option concurrency. */
export function slotsOf({ concurrency, order }: WorkerOptions): SharedSlots | undefined {
  return concurrency ? { id: ++workers, slots: Math.floor(concurrency), isOrdered: order === "added", inUse: 0, runners: [] } : undefined;
}

/** @internal */
export async function work(
  assignments: Assignment[],
  options: WorkerOptions,
  observer?: Observer,
  shared = slotsOf(options),
): Promise<void> {
  rejectInChild();
  const { signal, handleSignals = true } = options;
  if (signal?.aborted) return;
  const run = new Run(options, observer);
  const { drainMs } = (assignments[0] as Assignment).plan;
  // An application that handles the stop signal passes it on in this way.
  const ignoreAbort = signal && onAbort(signal, () => run.stop(drainMs, !handleSignals));
  const ignoreSignals = handleSignals ? onStopSignal((isRepeated) => run.stop(isRepeated ? 0 : drainMs, true)) : undefined;
  try {
    runningWorkers.set(assignments, options);
    await run.start(assignments, shared);
  } finally {
    runningWorkers.delete(assignments);
    ignoreSignals?.();
    ignoreAbort?.();
  }
}

/** One call of work or run. No queue gets a job before all modules are imported, and the first error stops them all. */
class Run {
  readonly #options: WorkerOptions;
  readonly #observer: Observer | undefined;
  readonly #members: Omit<Member, "finish">[] = [];
  readonly #stopped = new AbortController();
  #thread: StreamThread | undefined;
  #error: Error | undefined;

  constructor(options: WorkerOptions, observer: Observer | undefined) {
    this.#observer = observer;
    this.#options = options;
  }

  async start(assignments: Assignment[], shared: SharedSlots | undefined): Promise<void> {
    const { signal } = this.#stopped;
    const stopped = new Promise<undefined>((resolve) => signal.addEventListener("abort", () => resolve(undefined)));
    let { middleware } = this.#options;
    if (isModule(middleware)) {
      const isNeeded = assignments.some(({ plan }) => !plan.children);
      middleware = isNeeded ? (await Promise.race([importFunction<Middleware>(moduleUrl(middleware)), stopped]))?.default : undefined;
    }
    if (signal.aborted) return;
    for (const assignment of assignments) {
      if (assignment.plan.batch) this.#add(assignment, undefined, undefined);
      else this.#add(assignment, middleware, shared);
    }
    const withChildren = this.#members.filter(({ runner }) => runner.plan.children);
    const groups = shared && withChildren.length > 0 ? [withChildren] : withChildren.map((member) => [member]);
    const pools = groups.map((members) => this.#childrenOf(members, shared?.slots ?? Infinity, assignments));
    try {
      if (pools.length > 0) await Promise.race([Promise.all(pools.map((children) => children.start())), stopped]);
      if (!signal.aborted) await this.#runJobs();
    } finally {
      await Promise.all(pools.map((children) => children.close()));
    }
    if (this.#error) throw this.#error;
  }

  stop(drainMs: number, isSignal: boolean): void {
    this.#stopped.abort();
    this.#observer?.stopping();
    for (const { runner } of this.#members) {
      while (drainMs > 0 && runner.batcher?.beginNext(0));
      runner.isStopping = true;
      if (runner.children) runner.children.isStopping = true;
      this.#thread?.post({ type: "stop", worker: runner.id, drainMs, isSignal });
    }
  }

  #end(error: Error | undefined): void {
    this.#error ??= error;
    if (!this.#stopped.signal.aborted) this.stop((this.#members[0] as Member).runner.plan.drainMs, false);
  }

  #add(assignment: Assignment, middleware: Middleware | undefined, shared: SharedSlots | undefined): void {
    const { queue, connection, payload, result, app, plan } = assignment;
    const handler = wrap(assignment.handler as Task["handler"], middleware);
    const context = new AsyncResource("fastqueue.work");
    const task = { queue, payload, result, app, handler, context };
    const runner = new Runner(++workers, task, plan, shared);
    const { logger = connection.logger } = this.#options;
    const warn = warnOnce(logger, queue);
    const logOfQueue = AsyncResource.bind((text: string, once?: string, isRepeat?: boolean) => {
      if (isRepeat && logger === console) return;
      if (once) warn(text, once);
      else log(logger, `queue ${queue}: ${text}`);
    });
    runner.logPause = AsyncResource.bind(pauseLog(logger, queue));
    shared?.runners.push(runner);
    this.#members.push({ runner, connection, log: logOfQueue, observer: this.#observer });
  }

  #childrenOf(members: Omit<Member, "finish">[], sharedSlots: number, assignments: Assignment[]): Children {
    const queues = members.map((member) => {
      const { plan, payload, result, app } = assignments[this.#members.indexOf(member)] as Assignment;
      return { plan: { ...plan, ...(plan.children as ChildPlan) }, payload, result, app };
    });
    const children = new Children(queues, sharedSlots, {
      log: (text) => members[0]?.log(text),
      changed: () => {
        for (const { runner } of members) this.#thread?.resize(runner);
      },
      fail: (error) => this.#end(error),
    });
    for (const [index, { runner }] of members.entries()) [runner.children, runner.childQueue] = [children, index];
    return children;
  }

  async #runJobs(): Promise<void> {
    current ??= new StreamThread();
    const thread = current;
    this.#thread = thread;
    const ends = this.#members.map(async (member) => this.#end(await new Promise((finish) => thread.start({ ...member, finish }))));
    if (this.#options.untilEmpty) {
      const queues = this.#members.map(({ runner, connection, log }) => ({ runner, http: connection.http, log }));
      untilEmpty(queues, this.#stopped.signal).then(
        () => this.#end(undefined),
        () => {},
      );
    }
    await Promise.all(ends);
  }
}

/** The thread that all workers of the process share. It ends with the last one. */
class StreamThread {
  readonly #thread: Worker;
  readonly #members = new Map<number, Member>();
  readonly #dispatcher = new Dispatcher((command) => this.post(command));

  constructor() {
    try {
      this.#thread = startThread("../engine/thread/main.js");
    } catch (error) {
      throw threadError(error as Error);
    }
    this.#thread.on("message", (notice: Notice) => this.#handle(notice));
    this.#thread.on("error", (error: Error) => {
      for (const member of this.#members.values()) this.#finish(member, threadError(error));
    });
    process.on("exit", this.#onExit);
  }

  start(member: Member): void {
    const { runner, connection } = member;
    const { id: worker, plan, shared } = runner;
    const sharing = shared && { id: shared.id, slots: shared.slots, isOrdered: shared.isOrdered };
    this.#members.set(worker, member);
    this.#dispatcher.add(runner);
    this.post({ type: "start", worker, client: connection.id, settings: connection.settings, plan, sharing });
    this.resize(runner);
  }

  /** A queue fetches no job for a child process that is still starting. */
  resize({ id, children, capacity }: Runner): void {
    if (!children) return;
    this.post({ type: "capacity", worker: id, slots: capacity });
    this.#dispatcher.wake();
  }

  post(command: Command): void {
    this.#thread.postMessage(command);
  }

  #handle(notice: Notice): void {
    if (notice.type === "confirmed") this.#dispatcher.confirmed(notice.id, notice.leased);
    else if (notice.type === "saved") this.#dispatcher.saved(notice.number, notice.unsaved);
    else if (notice.type === "saveWaits") this.#dispatcher.saveWaits(notice.number);
    else if (notice.type === "stepOverdue") this.#dispatcher.killStep(notice.id, notice.step);
    else if (notice.type === "tell") this.#dispatcher.tell(notice.id, notice.cause);
    else if (notice.type === "release") this.#dispatcher.release(notice.id);
    else if (notice.type === "parked") this.#dispatcher.park(notice.id);
    else {
      const member = this.#members.get(notice.worker);
      if (!member) return;
      if (notice.type === "jobs") this.#dispatcher.offer(member.runner, notice);
      else if (notice.type === "pauseAnswered") member.runner.openPauses.delete(notice.number);
      else if (notice.type === "log") member.log(notice.text, notice.once, notice.isRepeat);
      else if (notice.type === "subscribed") member.observer?.subscribed(member.runner.plan.queue);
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
    for (const { runner, log } of this.#members.values()) {
      if (runner.slotsInUse === 0) continue;
      const advice = "Stop the worker and await work before process.exit";
      log(`the process exits while ${runner.slotsInUse} jobs run. ${advice}`);
    }
  };
}

function threadError(error: NodeJS.ErrnoException): Error {
  const isMissing = /MODULE_NOT_FOUND|ERR_INVALID_URL/.test(error.code ?? "");
  const advice = isMissing ? ' If you use a bundler, mark the package "fastqueue" as external.' : "";
  const detail = `The thread of the worker has failed: ${error.message}.${advice}`;
  return Object.assign(new FastQueueError({ code: "thread_failed", detail }), { cause: error });
}
