// What the cluster's error means for a write of a job.

import { describe, type Failure, isTemporary } from "../../errors.js";
import { reasonOf } from "../../reason.js";
import type { Ending } from "../protocol.js";

const goneCodes = ["message_not_found", "receipt_superseded", "message_not_leased"];
/** Between two lines of the log about a job that waits for room. */
const reportPauseMs = 60_000;
const position = /^(?:Nothing was changed, because )?Send\[(\d+)\](?: cannot be sent\. |\.)/;

/** The queue for which a job waits, and when the log has said so. */
export interface Report {
  queue: string;
  at: number;
}

export function isGone({ code }: Failure): boolean {
  return goneCodes.includes(code) || code === "queue_not_found";
}

export function lacksRoom({ code }: Failure): boolean {
  return code === "queue_full" || code === "disk_low";
}

/** How long a finished job waits for its target. Services that start together create their queues a moment apart. */
export const lateTargetMs = 15_000;

/** Reports whether follow-up jobs lack a queue, set or permission, which may still come. */
export function lacksTarget({ action }: Ending, { code }: Failure): boolean {
  return action === "DeleteMessage" && ["queue_not_found", "set_not_found", "forbidden"].includes(code);
}

/** Returns the progress of a job whose last write must be repeated. */
export function describeWait(ending: Ending, failure: Failure): string {
  const { queue, detail } = obstacleOf(ending, failure);
  const [state, jobs] = ending.action === "DeleteMessage" ? ["finished", "follow-up jobs"] : ["made a call", "children"];
  if (!lacksRoom(failure)) return `${state}, and waits up to ${lateTargetMs / 1000} seconds to send its ${jobs} to ${queue}: ${detail}`;
  return `${state}, and waits for room for its ${hasOnlyResult(ending) ? "result" : jobs} in ${queue}: ${detail}`;
}

export function hasOnlyResult({ action, fields }: Ending): boolean {
  return action === "DeleteMessage" && Boolean(fields.Result) && !fields.Send;
}

/** Reports whether the follow-up jobs, the result or the wait of an ending were rejected, so that the job is still leased. */
export function isRejected(ending: Ending, failure: Failure): boolean {
  if (hasOnlyResult(ending)) return failure.code === "disk_low";
  if (!(ending.action === "DeleteMessage" ? ending.fields.Send : ending.fields.Wait)) return false;
  return !goneCodes.includes(failure.code) && (lacksRoom(failure) || !isTemporary(failure)) && failure.outcome !== "unknown";
}

/** Returns the end of a job whose follow-up jobs or wait can never be accepted. */
export function deathAfter(ending: Ending, failure: Failure): Ending {
  const wait = ending.action === "ReturnMessage" && ending.fields.Wait;
  const { queue, detail: said } = obstacleOf(ending, failure);
  const detail = said.includes("Send must be an array of at most 10 ") ? "The cluster is too old for more than 10 follow-up jobs." : said;
  const what = wait
    ? `invalid_step: ${wait.Queue ? `call "${wait.Name}" for ${wait.Queue}` : `wait "${wait.Name}"`}`
    : `follow_up_rejected: A follow-up job for ${queue}`;
  return { action: "ReturnMessage", fields: { Error: reasonOf(`${what} was rejected: ${describe({ ...failure, detail })}`), Dead: true } };
}

/** Returns the queue and the text of an error. Nodes give the position of a follow-up job instead of its queue. */
export function obstacleOf({ action, fields }: Ending, { detail }: Failure): { queue: string; detail: string } {
  if (action === "ReturnMessage") return { queue: fields.Wait?.Queue ?? "", detail };
  const rejected = fields.Send?.[Number(position.exec(detail)?.[1])];
  if (rejected) return { queue: rejected.Queue, detail: detail.replace(position, "") };
  return { queue: [...new Set(fields.Send?.map((followUp) => followUp.Queue))].join(" or ") || "the cluster", detail };
}

/** Returns the last report if no new one is due. */
export function nextReport(last: Report | undefined, queue: string, now: number): Report {
  return last?.queue === queue && now < last.at + reportPauseMs ? last : { queue, at: now };
}

/** Children may overflow their queue without asking. */
export function withOverflow(ending: Ending, isAsked: boolean): Ending {
  if (ending.action === "ReturnMessage" || hasOnlyResult(ending)) return ending;
  return { action: "DeleteMessage", fields: { ...ending.fields, Overflow: isAsked || undefined } };
}
