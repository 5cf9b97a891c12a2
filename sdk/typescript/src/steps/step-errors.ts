import { FastQueueError } from "../errors.js";
import { findErrors } from "../reason.js";

/** A step has failed its last attempt. Every later run gets this error, too, so the step's own error is not kept. */
export class StepFailedError extends FastQueueError {
  override name = "StepFailedError";

  constructor(
    /** The name of the step. */
    readonly step: string,
    /** The text of the step's error. */
    readonly reason: string,
  ) {
    super({ code: "step_failed", detail: `Step "${step}" has failed: ${reason}` });
  }
}

/** No signal has come within the timeout of `job.waitFor` or `job.waitAny`. */
export class SignalTimeoutError extends FastQueueError {
  override name = "SignalTimeoutError";

  constructor(
    /** The name of the signal. */
    readonly step: string,
  ) {
    super({ code: "signal_timeout", detail: `No signal "${step}" has come in time.` });
  }
}

/** A child job has ended without a result. */
export class ChildFailedError extends FastQueueError {
  override name = "ChildFailedError";

  constructor(
    /** The name of the call. */
    readonly step: string,
    /** The position of the child in its call, from 0. */
    readonly index: number,
    /** The ID of the child. */
    readonly id: string,
    /** "cancelled", "expired", "timeout", "result_too_large", "dead", or "dead: " and its last error. */
    readonly reason: string,
    /** Follows the reason in the message. */
    advice?: string,
  ) {
    super({ code: "child_failed", detail: `Child ${index} of call "${step}" has failed: ${reason}${advice ? `. ${advice}` : ""}` });
  }
}

/** `handle.stop` has ended a wait, call or restart. If this error leaves the handler, the job is cancelled. */
export class StoppedError extends FastQueueError {
  override name = "StoppedError";

  constructor(
    /** The name of the wait or call, or "restart". */
    readonly step: string,
    /** The argument of `stop`, or "". */
    readonly reason: string,
    /** For each item of a stopped call, its result or its ChildFailedError. It is empty if no children were sent. */
    readonly results: unknown[] = [],
  ) {
    super({ code: "job_stopped", detail: `The job was stopped at "${step}"${reason ? `: ${reason}` : "."}` });
  }
}

/**
 * Leaves the handler if the job waits or restarts, a step has failed its attempt, or the worker is stopping. Let it pass.
 * Whatever the handler does instead, no later step runs, and the outcome is the same.
 */
export class RunEnded extends Error {
  override name = "RunEnded";

  constructor() {
    super("This run of the job has ended. Let this error pass, and catch only those for which isFailure is true.");
  }
}

const failureCodes: unknown[] = ["step_failed", "signal_timeout", "child_failed", "job_stopped"];

/**
 * Reports whether a step, wait or call has failed for good. The job can then go on, for example to undo earlier steps.
 * If such an error leaves the handler, the job is dead at once, and a retry repeats what has failed.
 * It is also true for StoppedError, which cancels the job instead.
 * So use it only for clean-up. A fallback or a reminder must test for its own error, or it swallows the stop.
 */
export function isFailure(error: unknown): error is StepFailedError | SignalTimeoutError | ChildFailedError | StoppedError {
  const { code, step } = Object(error); // unlike instanceof, this knows other copies of the package
  return failureCodes.includes(code) && typeof step === "string";
}

/** @internal */
export function isStop(failure: { code: string }): boolean {
  return failure.code === "job_stopped";
}

/** @internal Returns the failures that have left a handler, also as a cause, a reason or in a group. */
export function failuresIn(thrown: unknown): { code: string; step: string }[] {
  return findErrors(thrown, isFailure);
}
