import type { Job } from "../job.js";
import type { Pushed, ReplayTime, RollbackFields, StepWrite } from "../run-protocol.js";

/** The reasons of attempts in which a step could not save its failure. */
const cutOff = /time limit|^lease_expired|^process_died/;

type Write = (fields: StepWrite, isUnexpected?: boolean) => Promise<void>;

/**
 * The tries of one unsaved step. The cluster counts a try before it begins, so a crash counts, too.
 * Where tries were not counted, the attempts of the job stand in for them.
 */
export class Tries {
  readonly #name: string;
  readonly #limit: number;
  readonly #job: Job;
  readonly #write: Write;
  readonly #usesJobAttempts: boolean;
  #count: number;
  #failure: string | undefined;

  constructor(name: string, limit: number, run: { job: Job; message: Pushed }, write: Write) {
    const { Uncounted = false, Tries: counters } = run.message;
    const counter = counters?.find(({ Name }) => Name === name);
    this.#name = name;
    this.#limit = limit;
    this.#job = run.job;
    this.#write = write;
    this.#usesJobAttempts = Uncounted;
    this.#count = counter?.Count ?? 0;
    this.#failure = counter?.Error;
  }

  /** Only a step with the option attempts pays for a counter. */
  get areCounted(): boolean {
    return this.#limit < Infinity;
  }

  /** Whether a failure of the try that has begun is the step's last one. */
  get areUsed(): boolean {
    if (this.#job.lastAttempt || this.#count >= this.#limit) return true;
    return this.#usesJobAttempts && this.#job.attempt >= this.#limit;
  }

  get holdsFailure(): boolean {
    return Boolean(this.#failure);
  }

  /** The step has given up in an earlier run, which could not save that. See `hold`. */
  get holdsDecision(): boolean {
    return this.holdsFailure && this.#count === 0;
  }

  /** Returns the last failure of a step that must not run again. */
  earlierFailure(): string | undefined {
    if (this.#failure) return this.#failure;
    const isOver = this.#count >= this.#limit;
    // Another cut-off in the job's last attempt would leave no run for a compensation.
    const isLastChance = this.#count > 0 && this.#job.lastAttempt;
    const mayBeOver = (this.#usesJobAttempts || isLastChance) && this.#job.attempt > this.#limit;
    if (!isOver && !mayBeOver) return undefined;
    const newest = this.#job.failures.at(-1)?.error ?? "";
    if (cutOff.test(newest)) return newest;
    if (!isOver) return undefined;
    return `attempts_used: The step has used ${this.#count} of ${this.#limit} attempts, and the last one has left no result.`;
  }

  begin(fields: (RollbackFields & ReplayTime) | undefined): Promise<void> {
    const counter = this.areCounted ? { Count: ++this.#count, Attempts: this.#limit } : { Count: fields ? undefined : 0 };
    return this.#write({ Try: { Name: this.#name, ...counter, ...fields } });
  }

  /** Undoes `begin` in a run that has ended. A failed write must not replace that end. */
  async takeBack(): Promise<void> {
    if (!this.areCounted) return;
    await this.#write({ Try: { Name: this.#name, Count: --this.#count } }).catch(() => {});
  }

  /**
   * Stores a last failure that cannot be saved yet, so that no later run repeats the step. A try has no
   * field Technical, but its count is no longer needed. So the count 0 says that the step has given up.
   */
  async hold(reason: string, isUnexpected: boolean, isDecision: boolean): Promise<void> {
    if (this.#failure) return;
    this.#count = isDecision ? 0 : Math.max(this.#count, 1);
    await this.#write({ Try: { Name: this.#name, Count: this.#count, Error: reason } }, isUnexpected);
    this.#failure = reason;
  }
}
