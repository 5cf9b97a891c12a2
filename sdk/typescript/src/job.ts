import { checkNumber, checkOptions } from "./check.js";
import type { Compensated } from "./compensated.js";
import { invalid } from "./errors.js";
import { verdictKey } from "./give-up.js";
import type { SendOptions } from "./message.js";
import type { SetCounts } from "./set-members.js";
import type { Saved, SignalOptions, Steps, StopOptions, ValueOptions } from "./steps/step.js";

export { GiveUp } from "./give-up.js";

type Named<Value> = { name: string; value: Value };

/** One attempt of a job, as its handler gets it. */
export interface Job<In = unknown, Sent = In> extends Steps {
  readonly id: string;
  /**
   * Names this piece of work, for idempotency keys and sets. It lasts across retries, and changes at
   * a restart. Before the first restart, it equals `id`.
   */
  readonly turnId: string;
  readonly queue: string;
  readonly data: In;
  /** Binary values of other producers are in base64. */
  readonly attributes: Record<string, string>;
  /** Counts from 1, and again after each saved step and each wait. */
  readonly attempt: number;
  /** Whether a failure makes the job dead. It is never true in a queue without maxAttempts. */
  readonly lastAttempt: boolean;
  /** The latest failed attempts, oldest first, also those in the queue in which it died. */
  readonly failures: readonly JobFailure[];
  /** The queue in which the job died, if it has moved to this dead-letter queue. */
  readonly diedIn: string | undefined;
  /** The topic from which the job is a copy. */
  readonly topic: string | undefined;
  /** What the job undoes, if a rollback has sent it. */
  readonly compensates?: Compensated | undefined;
  readonly group: string | undefined;
  readonly key: string | undefined;
  /** The set of which the job is a member. */
  readonly set: string | undefined;
  /** Only the job that a set sends at its end has counts. */
  readonly setCounts: SetCounts | undefined;
  readonly sent: Date;
  /** The time for which a schedule has sent the job. It stays the same if the job runs late or is retried. */
  readonly planned?: Date | undefined;
  /** The planned time in the schedule's zone, such as "2027-01-06T09:00:00+09:00". Its first ten characters are the customer's day. */
  readonly plannedLocal?: string | undefined;
  /**
   * Aborts if the job is cancelled, loses its lease, or reaches its time limit or the end of the drain time.
   * In an `interruptible` queue, it also aborts at a stop or a replacement, with the code job_stopped. The job then
   * keeps its lease until the handler ends. Any error cancels the job, and a returned value makes it done.
   * Inside a step with a timeout, this is a signal of that step, which also aborts at the timeout.
   */
  readonly signal: AbortSignal;

  /** Reports progress, as often as you like. The last 1,024 bytes are stored. */
  progress(text: string): void;

  /**
   * Appends text to the job's live output, which `handle.output` reads. It never waits, so a job that keeps writing
   * more than 64 KiB a second loses older text. A replay does not repeat what it has written before its saved steps.
   * To pass on a stream, call its `setEncoding("utf8")` first.
   */
  output(text: string): void;

  /**
   * Adds one of up to 500 follow-up jobs. The cluster sends them in the step that finishes this job, and only if the handler succeeds.
   * If their queue is full, the finished job waits. If one can never be sent, the job is dead.
   * Inside `job.step`, they are sent with the save of that step instead.
   * A queue that is given by name uses the option text of this job's queue.
   */
  send<Data>(queue: string | Target<Data>, data: NoInfer<Data>, options?: SendOptions): void;

  /** Like the form without a schema, and returns the output of the schema. */
  waitAny<Out>(names: readonly string[], timeout: number, options: StopOptions & ValueOptions<unknown, Out>): Promise<Named<Out>>;
  /**
   * Like `waitFor` for the oldest signal with one of 1 to 16 names. Other signals stay.
   * SignalTimeoutError and StoppedError have the first name.
   */
  waitAny<Out = unknown>(names: readonly string[], timeout: number, options?: SignalOptions<Out>): Promise<Named<Saved<Out>>>;

  /**
   * Ends this run like a wait, sends its follow-up jobs, and begins the job again with a new payload
   * and no steps. The ID, the key and unread signals stay. Write `return job.restart(data)`.
   */
  // With a type parameter, a job fits `Job<In>` even if its schema converts Sent to another type.
  restart<Data extends Sent>(data: Data): Promise<never>;
}

/** Another name of Job. */
export type DurableJob<In = unknown, Sent = In> = Job<In, Sent>;
/** Another name of Job. */
export type WorkflowJob<In = unknown, Sent = In> = Job<In, Sent>;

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

export interface RetryAfterOptions {
  /** Also stops the deliveries of the job's queue or group for that time, up to a day. */
  pause: "queue" | "group" | undefined;
}

/** JavaScript can give any object as a reason, such as a response with a method pause. */
const isOptions = (value: unknown): value is RetryAfterOptions => Object.hasOwn(Object(value), "pause") && !("message" in Object(value));

/** Returns the time that a header names, in milliseconds. Date.parse alone would find a date in almost any text. */
function timeInHeader(text: string): number {
  const httpDate = /^[a-z]{3,9},? (\d\d?[ -][a-z]{3}[ -]\d+ [\d:]{8}( [a-z]+| [+-]\d{4})?|[a-z]{3} +\d+ [\d:]{8} \d{4})/i.exec(text)?.[0];
  if (httpDate) return Date.parse(/:\d\d( \d{4})?$/.test(httpDate) ? `${httpDate} GMT` : httpDate);
  const first = text.replace(/\s*,.*/s, "");
  if (/^\d{4}-\d\d-\d\d[T ]\d\d:/i.test(first)) return Date.parse(/(Z|[+-]\d\d:?\d\d)$/i.test(first) ? first : `${first}Z`);
  return Number.NaN;
}

function secondsInHeader(text: string): number {
  const number = Number(/^\d+(\.\d+)?(?=\s*(,|$))/.exec(text)?.[0]);
  if (number <= 1e9) return Math.min(number, 315_360_000);
  const time = number > 1e12 ? number : 1000 * number || timeInHeader(text);
  const seconds = (time - Date.now()) / 1000;
  return Number.isNaN(seconds) ? 30 : Math.min(seconds, 315_360_000);
}

/** Throw this to choose the seconds until the next attempt. A negative number means now. Without a reason, the attempt does not count. */
export class RetryAfter extends Error {
  override name = "RetryAfter";
  readonly seconds: number;
  readonly reason?: string | Error | undefined;
  declare readonly pause?: "queue" | "group";

  /** With `pause`, the delay can be the header Retry-After. A missing or unreadable one means 30 seconds. */
  constructor(header: string | number | null | undefined, ...rest: [RetryAfterOptions] | [string | Error, RetryAfterOptions]);
  constructor(seconds: number, reason?: string | Error | RetryAfterOptions, options?: RetryAfterOptions);
  constructor(given: unknown, reason?: string | Error | RetryAfterOptions, options?: RetryAfterOptions) {
    super(`retry after ${given} s`);
    if (isOptions(reason)) options = reason;
    else this.reason = reason;
    const seconds = options?.pause && !Number.isFinite(given) ? secondsInHeader(String(given).trim()) : (given as number);
    this.seconds = Math.max(0, Math.ceil(checkNumber("The seconds of RetryAfter", seconds, -Infinity, 315_360_000)));
    if (options?.pause === undefined) return;
    checkOptions(options, ["pause"]);
    if (!["queue", "group"].includes(options.pause)) throw invalid(`pause must be "queue" or "group", but is ${String(options.pause)}.`);
    this.pause = options.pause;
    this.seconds ||= 1; // a time that has passed must not cause a loop of requests
  }

  /** @internal */
  get [verdictKey](): string {
    return "RetryAfter";
  }
}
