import { onAbort } from "../abort.js";
import { clearTimeout, performance, setTimeout } from "../clock.js";
import { FastQueueError } from "../errors.js";
import { GiveUp, RetryAfter } from "../job.js";
import { reasonOf } from "../reason.js";
import { copyGiveUp, verdictOf } from "../verdict.js";
import { RunEnded } from "./step-errors.js";

/** The timeout of one try of a step. It only tells the function, and the step awaits its end. */
export class StepTimeout {
  readonly #controller = new AbortController();
  readonly #seconds: number;
  readonly #deadline: number;
  readonly #timer: NodeJS.Timeout;
  readonly #ignoreJob: () => void;
  #error: FastQueueError | undefined;

  constructor(seconds: number, jobSignal: AbortSignal) {
    const followJob = () => this.#controller.abort(jobSignal.reason);
    this.#seconds = seconds;
    this.#deadline = performance.now() + 1000 * seconds;
    this.#timer = setTimeout(() => this.#expire(), 1000 * seconds);
    this.#ignoreJob = onAbort(jobSignal, followJob);
    if (jobSignal.aborted) followJob();
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Returns the failure of a try whose function has just thrown. */
  explain(thrown: unknown): unknown {
    // A function that blocks the event loop also holds up the timer.
    if (performance.now() >= this.#deadline) this.#expire();
    if (!this.#error || thrown === this.#error || thrown instanceof RunEnded) return thrown;
    const verdict = verdictOf(thrown);
    if (!verdict) return new Error(this.#error.message, { cause: thrown });
    const reason = `${this.#error.message}\n${reasonOf(verdict.reason ?? verdict.message)}`;
    return verdict instanceof GiveUp ? copyGiveUp(verdict, reason) : new RetryAfter(verdict.seconds, reason);
  }

  end(): void {
    clearTimeout(this.#timer);
    this.#ignoreJob();
  }

  #expire(): void {
    const detail = `The step has not ended within ${this.#seconds} s.`;
    this.#error ??= new FastQueueError({ code: "timeout", detail });
    this.#controller.abort(this.#error);
  }
}
