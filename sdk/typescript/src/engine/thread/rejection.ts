// What the cluster's error means for a write of a job.

import { describe, type Failure, isTemporary } from "../../errors.js";
import { reasonOf } from "../../reason.js";
import type { Ending, Plan, Rejection, StepWrite, Try } from "../protocol.js";

const goneCodes = ["message_not_found", "receipt_superseded", "message_not_leased"];
/** Between two lines of the log about a job that waits for room. */
const reportPauseMs = 60_000;
/** Between the writes of a job whose follow-up jobs do not fit. */
const firstPauseMs = 100;
const longestPauseMs = 5000;
const position = /^(?:Nothing was changed, because )?(?:Restart\.)?Send\[(\d+)\](?: cannot be sent\. |\.)/;

/** The queue for which a job waits, and when the log has said so. */
interface Report {
  queue: string;
  at: number;
}

/** When a rejected write is repeated. */
export interface Backoff {
  pauseMs: number;
  /** Infinity while a repeated save awaits its result. */
  retryAt: number;
  report: Report;
}

export interface SaveWrite {
  action: "RenewLease";
  fields: StepWrite;
}

type Write = Ending | SaveWrite;

export function followUpsOf({ action, fields }: Write): { Queue: string }[] | undefined {
  if ("Try" in fields) return fields.Try.OnRollback && [fields.Try.OnRollback];
  return action === "ReturnMessage" ? fields.Restart?.Send : fields.Send;
}

/** Returns the try of a step with onRollback or commit. */
function markedTryOf({ fields }: Write): Try | undefined {
  return "Try" in fields && (fields.Try.OnRollback || fields.Try.Commit) ? fields.Try : undefined;
}

export function isGone({ code }: Failure): boolean {
  return goneCodes.includes(code) || code === "queue_not_found";
}

export function lacksRoom({ code }: Failure): boolean {
  return code === "queue_full" || code === "disk_low";
}

/** How long a finished job waits for its target. Services that start together create their queues a moment apart. */
export const lateTargetMs = 15_000;

/** Reports whether a write lacks room, or a queue, set or permission that may still come. */
export function maySucceedLater(write: Write, failure: Failure, targetDeadline: number): boolean {
  if (lacksRoom(failure)) return true;
  const lacksTarget = ["queue_not_found", "set_not_found", "forbidden"].includes(failure.code);
  return lacksTarget && followUpsOf(write) !== undefined && performance.now() < targetDeadline;
}

/** Returns the text for the log, and the progress, of a job whose write must be repeated. */
export function describeWait(write: Write, failure: Failure): { text: string; progress: string } {
  const { queue, detail } = obstacleOf(write, failure);
  const [state, load] = stateAndLoad(write);
  const goal = lacksRoom(failure) ? `for room for its ${load} in` : `up to ${lateTargetMs / 1000} seconds to send its ${load} to`;
  const text = `${state}, and waits ${goal} ${queue}: ${detail}`;
  const progress = Buffer.from(text).toString("utf8", 0, 1000); // a cut character still fits
  return { text, progress };
}

function stateAndLoad(write: Write): [string, string] {
  if (markedTryOf(write)) return ["reached a step", "compensation"];
  const jobs = followUpsOf(write) && "follow-up jobs";
  if (write.action === "RenewLease") return ["run a step", jobs ?? "step"];
  if (write.action === "DeleteMessage") return ["finished", jobs ?? "result"];
  if (write.fields.Restart) return ["asked for a restart", jobs ?? "payload"];
  return ["made a call", "children"];
}

export function hasOnlyResult({ action, fields }: Write): boolean {
  return action === "DeleteMessage" && Boolean(fields.Result) && !fields.Send;
}

/** Reports whether what a write carries was rejected, so that the job is still leased. */
export function isRejected(write: Write, failure: Failure): boolean {
  const { action, fields } = write;
  const load = action === "ReturnMessage" ? (fields.Wait ?? fields.Restart) : (fields.Send ?? markedTryOf(write));
  if (!load) return (action === "RenewLease" || hasOnlyResult(write)) && failure.code === "disk_low";
  return !goneCodes.includes(failure.code) && (lacksRoom(failure) || !isTemporary(failure)) && failure.outcome !== "unknown";
}

/** Decides whether a rejected write ends the attempt or the job. */
export function rejectionOf(write: Write, failure: Failure, plan: Plan): Rejection {
  if (!plan.retriesMissingTarget || failure.code !== "queue_not_found") return { Error: deathReason(write, failure), Dead: true };
  return { Error: reasonOf(`queue_not_found: ${obstacleOf(write, failure).queue} is missing. Start its worker, or run its sync.`) };
}

/** Returns the error of a job whose follow-up jobs, wait or restart can never be accepted. */
function deathReason(write: Write, failure: Failure): string {
  const { Wait, Restart } = write.action === "ReturnMessage" ? write.fields : {};
  const { queue, detail } = obstacleOf(write, failure);
  let what = `follow_up_rejected: A follow-up job for ${queue}`;
  const step = markedTryOf(write);
  if (step) what = `invalid_step: step "${step.Name}" with ${step.OnRollback ? `onRollback for ${queue}` : "commit"}`;
  else if (Wait?.Queue) what = `invalid_step: call "${Wait.Name}" for ${Wait.Queue}`;
  else if (Wait) what = `invalid_step: wait "${Wait.Name}"`;
  else if (Restart && (!Restart.Send || failure.code === "invalid_step")) {
    what = "invalid_step: The restart";
  }
  return reasonOf(`${what} was rejected: ${describe({ ...failure, detail })}`);
}

/** Returns the queue and the text of an error. Nodes give the position of a follow-up job instead of its queue. */
export function obstacleOf(write: Write, { detail }: Failure): { queue: string; detail: string } {
  const wait = write.action === "ReturnMessage" && write.fields.Wait;
  if (wait) {
    const compensation = detail.includes("of on_rollback") ? wait.OnRollback : undefined;
    return { queue: (compensation ?? wait).Queue ?? "", detail };
  }
  const followUps = followUpsOf(write);
  const rejected = followUps?.[Number(position.exec(detail)?.[1])];
  if (rejected) return { queue: rejected.Queue, detail: detail.replace(position, "") };
  return { queue: [...new Set(followUps?.map((followUp) => followUp.Queue))].join(" or ") || "the cluster", detail };
}

/** Returns the last report if no new one is due. */
export function nextReport(last: Report | undefined, queue: string, now: number): Report {
  return last?.queue === queue && now < last.at + reportPauseMs ? last : { queue, at: now };
}

/** Doubles the pause, which ends at the deadline for a missing target at the latest. */
export function nextBackoff(last: Backoff | undefined, write: Write, failure: Failure, targetDeadline = 0): Backoff {
  const now = performance.now();
  const { queue } = obstacleOf(write, failure);
  const pauseMs = last ? Math.min(2 * last.pauseMs, longestPauseMs) : firstPauseMs;
  const retryAt = Math.min(now + pauseMs, lacksRoom(failure) ? Infinity : targetDeadline);
  return { pauseMs, retryAt, report: nextReport(last?.report, queue, now) };
}

/** Children may overflow their queue without asking. */
export function withOverflow(ending: Ending): Ending {
  if (ending.action === "ReturnMessage" || hasOnlyResult(ending)) return ending;
  return { action: "DeleteMessage", fields: { ...ending.fields, Overflow: true } };
}
