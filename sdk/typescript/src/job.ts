import { checkNumber } from "./check.js";
import type { SetCounts } from "./job-set.js";
import type { SendOptions } from "./message.js";
import type { Steps } from "./step.js";

/** One attempt of a job, as its handler gets it. */
export interface Job<In = unknown> extends Steps {
  readonly id: string;
  readonly queue: string;
  readonly data: In;
  /** Binary values of other producers are in base64. */
  readonly attributes: Record<string, string>;
  /** Counts from 1, and again after each saved step and each wait. */
  readonly attempt: number;
  /** Whether a failure makes the job dead. It is never true in a queue without maxAttempts. */
  readonly lastAttempt: boolean;
  /** The latest failed attempts, oldest first, also those in the queue in which it died. Empty below cluster level 3. */
  readonly failures: readonly JobFailure[];
  /** The queue in which the job died, if it has moved to this dead-letter queue. */
  readonly diedIn: string | undefined;
  /** The topic from which the job is a copy. */
  readonly topic: string | undefined;
  readonly group: string | undefined;
  readonly key: string | undefined;
  /** The set of which the job is a member. */
  readonly set: string | undefined;
  /** Only the job that a set sends at its end has counts. */
  readonly setCounts: SetCounts | undefined;
  readonly sent: Date;
  /** Aborts if the job is cancelled, loses its lease, or reaches its time limit or the end of the drain time. */
  readonly signal: AbortSignal;

  /** Reports progress, as often as you like. The first 1,024 bytes are stored. */
  progress(text: string): void;

  /**
   * Adds one of up to 500 follow-up jobs. The cluster sends them in the step that finishes this job, and only if the handler succeeds.
   * If their queue is full, the finished job waits. If one can never be sent, the job is dead.
   * A queue that is given by name uses the option text of this job's queue.
   */
  send<Data>(queue: string | Target<Data>, data: NoInfer<Data>, options?: SendOptions): void;
}

/** A failed attempt. */
export interface JobFailure {
  readonly error: string;
  /** The name of the worker that had the job. */
  readonly worker: string;
  readonly received: Date;
  readonly failed: Date;
}

/** A Queue that takes Data. */
export interface Target<Data> {
  readonly name: string;
  send(data: Data): unknown;
}

/** @internal All copies of the package share this key. */
export const verdictKey = Symbol.for("fastqueue.verdict");

/** Throw this to choose the seconds until the next attempt. A negative number means now. Without a reason, the attempt does not count. */
export class RetryAfter extends Error {
  override name = "RetryAfter";
  readonly seconds: number;

  constructor(
    seconds: number,
    readonly reason?: string | Error,
  ) {
    super(`retry after ${seconds} s`);
    this.seconds = Math.max(0, Math.ceil(checkNumber("The seconds of RetryAfter", seconds, -Infinity, 315_360_000)));
  }

  /** @internal */
  get [verdictKey](): string {
    return "RetryAfter";
  }
}

/** Throw this to make the job dead at once, because another attempt would fail, too. */
export class GiveUp extends Error {
  override name = "GiveUp";

  constructor(readonly reason: string | Error = "the job gave up") {
    super(reason instanceof Error ? reason.message : reason);
  }

  /** @internal */
  get [verdictKey](): string {
    return "GiveUp";
  }
}
