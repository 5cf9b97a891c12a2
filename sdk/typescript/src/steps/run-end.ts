import { GiveUp, RetryAfter } from "../job.js";
import type { ReturnFields } from "../run-protocol.js";
import { fatal, verdictOf } from "../verdict.js";

/** Why a run cannot go on: an error that takes the place of the handler's, or a return that is no failure. */
export type End = { error: unknown; step?: string; blame?: ReturnFields; isDecision?: boolean } | { fields: ReturnFields };

/**
 * If a run has several ends, the most severe one holds. A wait yields even to a stop or a snooze,
 * because the step that these leave unsaved may be the one that asks for the signal.
 * A restart counts as a wait.
 */
export const Severity = { wait: 0, unused: 1, failed: 2, dead: 3 } as const;

export function severityOf(end: End): number {
  if ("fields" in end) return end.fields.Wait || end.fields.Restart ? Severity.wait : Severity.unused;
  const verdict = verdictOf(end.error);
  if (verdict instanceof GiveUp) return Severity.dead;
  return verdict instanceof RetryAfter && !verdict.reason ? Severity.unused : Severity.failed;
}

export function isWait(end: End | undefined): boolean {
  return end !== undefined && severityOf(end) === Severity.wait;
}

export const stopping: End = { fields: { DelaySeconds: 0 } };
/** The job was stopped, and its rollback waits for the end of this run. */
export const rollingBack: End = { fields: { Stopped: true } };
/** Failures would use up the attempts before the level rises. */
export const awaitUpgrade: End = { fields: { DelaySeconds: 60 } };

export const noStepsInBatch = "A batch handler cannot use steps, waits, calls or restarts. Use app.job.";

/** Returns the mark of a final failure that neither a decision nor a deadline has caused. */
export function technicalMark(isDecision = false): { Technical?: true } {
  return isDecision ? {} : { Technical: true };
}

export function notAwaited(label: string): End {
  return { error: invalidStep(`${label} was not awaited. Add await, and use Promise.all or a for loop instead of forEach.`) };
}

export function invalidStep(text: string): GiveUp {
  return fatal(`invalid_step: ${text}`);
}
