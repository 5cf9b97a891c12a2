import { clearInterval, performance, setInterval } from "../clock.js";
import { AloneBudget } from "./alone-budget.js";

const checkMs = 100;

interface Owner<Job> {
  /** Returns when the oldest running job has arrived. */
  oldest(): number;
  /** Must call enter. */
  admit(job: Job): void;
  postpone(job: Job, seconds: number): void;
  explain(job: Job, effect: string): void;
  /** Learns that jobs can be fetched again, and perhaps begin. */
  resume(): void;
}

/**
 * Lets any number of jobs run together, or one alone. For that it closes, as long as its budget allows.
 * A lone job returns to its queue after half of its lease, so the gate can be closed without one.
 */
export class Gate<Job extends { message: { MessageId: string } }> {
  isClosed = false;
  readonly #owner: Owner<Job>;
  readonly #budget = new AloneBudget();
  /** The lone jobs that wait, and whether they are new to the process. */
  readonly #line = new Map<Job, boolean>();
  /** Jobs that run, or are being confirmed or settled. */
  #running = 0;
  /** Most processes never have a lone job, and need no times. */
  #isUsed = false;
  /** A lone job has entered since the gate closed. */
  #hasRun = false;
  #emptySince = -Infinity;
  #closedAt = 0;
  #until = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(owner: Owner<Job>) {
    this.#owner = owner;
  }

  /** An empty process must fetch its lone job again. */
  get wantsJobs(): boolean {
    return !this.isClosed || this.#running === 0;
  }

  enter(): void {
    this.#running++;
  }

  leave(): void {
    if (--this.#running > 0 || !this.#isUsed) return;
    this.#emptySince = performance.now();
    this.#check(this.#emptySince);
  }

  /** Admits or postpones the job, now or later. */
  joinLine(job: Job, now: number): void {
    this.#isUsed = true;
    this.#line.set(job, this.#budget.note(job.message.MessageId, now));
    if (this.isClosed || this.#close(job, now)) this.#check(now);
    else this.#postponeAll(now);
  }

  leaveLine(job: Job): void {
    this.#line.delete(job);
  }

  #close(job: Job, now: number): boolean {
    const isBusy = this.#running > 0;
    const granted = this.#budget.grant(job.message.MessageId, now, isBusy ? this.#owner.oldest() : undefined, this.#emptySince);
    if (granted === 0) return false;
    [this.isClosed, this.#hasRun, this.#closedAt, this.#until] = [true, false, now, now + granted];
    this.#timer = setInterval(() => this.#check(performance.now()), checkMs).unref();
    const seconds = (granted / 1000).toFixed(1);
    if (isBusy) this.#owner.explain(job, `No other job begins for up to ${seconds} s, until the running ones have ended`);
    return true;
  }

  #check(now: number): void {
    if (!this.isClosed) return;
    if (now >= this.#until) this.#postponeAll(now);
    if (now >= this.#until && !this.#hasRun) this.#open(this.#until);
    else if (this.#running === 0) this.#admitNext(now);
  }

  #admitNext(now: number): void {
    const [job] = this.#line.keys();
    if (job) {
      this.#line.delete(job);
      this.#budget.forget(job.message.MessageId);
      this.#hasRun = true;
      this.#owner.admit(job);
    } else if (this.#hasRun) {
      this.#open(now);
    } else {
      this.#until = Math.min(this.#until, now + this.#budget.comebackMs);
      this.#owner.resume();
    }
  }

  #postponeAll(now: number): void {
    for (const [job, isNew] of this.#line) {
      this.#line.delete(job);
      if (isNew) this.#owner.explain(job, "It waits in the queue while this process has other jobs");
      this.#owner.postpone(job, this.#budget.delaySeconds(job.message.MessageId, now));
    }
  }

  #open(at: number): void {
    clearInterval(this.#timer);
    this.#budget.spend(at, at - this.#closedAt, this.#hasRun);
    [this.isClosed, this.#emptySince] = [false, at];
    this.#owner.resume();
  }
}
