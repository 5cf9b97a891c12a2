import { inspect, types } from "node:util";
import { invalid } from "../errors.js";
import { GiveUp, type Job } from "../job.js";
import { findErrors, reasonOf } from "../reason.js";
import { noStepsInBatch } from "../steps/run-end.js";
import { RunEnded } from "../steps/step-errors.js";
import { asksForPause, verdictOf } from "../verdict.js";
import { Attempt, type Channel, type Running, type Task } from "./attempt.js";
import type { Cause, Ending, Pushed } from "./protocol.js";

export type BatchHandler = (jobs: Job[]) => unknown;

const isError = (value: unknown) => value instanceof Error || types.isNativeError(value);

/** Recognizes an item of Promise.allSettled, which must not hide a failure. */
function isSettled(value: unknown): value is PromiseSettledResult<unknown> {
  const { status } = Object(value);
  return typeof status === "string" && /^(fulfilled status,value|rejected status,reason)$/.test(`${status} ${Object.keys(Object(value))}`);
}

/** One call of a batch handler. Each job has an ordinary attempt, whose handler is `join`. */
export class BatchCall {
  /** By position: the jobs whose payloads are read, and undefined for those that have left. */
  readonly #jobs = new Map<number, Attempt | undefined>();
  readonly #attempts: Attempt[] = [];
  readonly #results: Promise<Map<Job, unknown>>;
  readonly #endings: (Ending | undefined)[] = [];
  /** Gets the endings of all attempts, in any order. */
  onEnd: ((endings: (Ending | undefined)[]) => void) | undefined;
  /** A RetryAfter for the whole batch has paused several groups. */
  hasPausedGroups = false;
  #beginIfComplete = () => {};

  constructor(handler: BatchHandler, count: number) {
    const complete = new Promise<void>((resolve) => {
      this.#beginIfComplete = () => this.#jobs.size === count && resolve();
    });
    this.#results = complete.then(() => {
      const jobs = Array.from({ length: count }, (_, index) => this.#jobs.get(index) ?? []).flat();
      return jobs.length > 0 ? callHandler(handler, jobs, this) : new Map();
    });
  }

  /** Returns the attempt of the next job. Any job's signal can stand for the batch, so all abort together. */
  attempt(task: Task, message: Pushed, channel: Channel): Running {
    const index = this.#attempts.length;
    const attempt = new Attempt({ ...task, handler: (job) => this.join(index, job) }, message, channel);
    this.#attempts.push(attempt);
    const tell = (cause: Cause) => {
      const isForOneJob = cause === "lease_lost" || cause === "job_stopped";
      if (isForOneJob) this.leave(index);
      const isNeeded = this.#jobs.size < this.#attempts.length || [...this.#jobs.values()].some(Boolean);
      if (!isForOneJob || !isNeeded) for (const one of this.#attempts) one.tell(cause);
    };
    const run = async () => {
      const ending = await attempt.run();
      this.leave(index);
      if (this.#endings.push(ending) === this.#attempts.length) this.onEnd?.(this.#endings);
      return ending;
    };
    return { hasReturned: false, tell, run };
  }

  async join(index: number, job: Job): Promise<unknown> {
    if (!this.#jobs.has(index)) this.#jobs.set(index, job as Attempt);
    this.#beginIfComplete();
    const results = await this.#results;
    if (!results.has(job)) throw "The job has lost its lease before its batch began.";
    const result = await results.get(job);
    if (isSettled(result) && result.status === "rejected") throw result.reason;
    const value = isSettled(result) && result.status === "fulfilled" ? result.value : result;
    if (isError(value)) throw value;
    return value;
  }

  leave(index: number): void {
    this.#jobs.set(index, undefined);
    this.#beginIfComplete();
  }
}

async function callHandler(handler: BatchHandler, jobs: Attempt[], call: BatchCall): Promise<Map<Job, unknown>> {
  try {
    const given = [...jobs];
    const results = (await handler(given)) ?? Array(jobs.length);
    if (isError(results)) throw results;
    const isChanged = given.length !== jobs.length || jobs.some((job, i) => job !== given[i]);
    if (Array.isArray(results)) {
      if (!isChanged && results.length === jobs.length) return new Map(jobs.map((job, i) => [job, results[i]]));
      await Promise.allSettled(results); // an unhandled rejection would end the process
    }
    if (isChanged) throw invalid("The handler has changed its array of jobs. Sort or change a copy.", "invalid_result");
    const found = Array.isArray(results) ? `${results.length} results` : inspect(results, { depth: -1 });
    throw invalid(`The handler has returned ${found} for ${jobs.length} jobs. Return one for each, or nothing.`, "invalid_result");
  } catch (error) {
    for (const job of jobs) job.sendPauses(error);
    const pausesGroups = findErrors(error, asksForPause).some(({ pause }) => pause === "group");
    call.hasPausedGroups = pausesGroups && new Set(jobs.map(({ group }) => group)).size > 1;
    if (error instanceof RunEnded) throw `invalid_step: ${noStepsInBatch}`;
    // Nobody knows which job a thrown GiveUp means.
    throw jobs.length > 1 && verdictOf(error) instanceof GiveUp ? reasonOf(error) : error;
  }
}
