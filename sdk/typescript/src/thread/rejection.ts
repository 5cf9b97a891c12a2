// What the cluster's error means for a write of a job.

import { describe, type Failure, isTemporary } from "../errors.js";
import type { Ending } from "../protocol.js";
import { reasonOf } from "../reason.js";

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
