// What the cluster's error means for a write of a job.

import { describe, type Failure, isTemporary } from "../errors.js";
import type { Ending } from "../protocol.js";
import { reasonOf } from "../reason.js";

const goneCodes = ["message_not_found", "receipt_superseded", "message_not_leased"];

export function isGone({ code }: Failure): boolean {
  return goneCodes.includes(code) || code === "queue_not_found";
}

export function lacksRoom({ code }: Failure): boolean {
  return code === "queue_full" || code === "disk_low";
}

/** Reports whether the follow-up jobs or the wait of an ending were rejected, so that the job is still leased. */
export function isRejected(ending: Ending, failure: Failure): boolean {
  if (!(ending.action === "DeleteMessage" ? ending.fields.Send : ending.fields.Wait)) return false;
  return !goneCodes.includes(failure.code) && (lacksRoom(failure) || !isTemporary(failure)) && failure.outcome !== "unknown";
}

/** Returns the end of a job whose follow-up jobs or wait can never be accepted. */
export function deathAfter(ending: Ending, failure: Failure): Ending {
  const wait = ending.action === "ReturnMessage" && ending.fields.Wait;
  const what = wait
    ? `invalid_step: ${wait.Queue ? `call "${wait.Name}" for ${wait.Queue}` : `wait "${wait.Name}"`}`
    : `follow_up_rejected: A follow-up job for ${queuesOf(ending)}`;
  return { action: "ReturnMessage", fields: { Error: reasonOf(`${what} was rejected: ${describe(failure)}`), Dead: true } };
}

export function queuesOf({ action, fields }: Ending): string {
  if (action === "ReturnMessage") return fields.Wait?.Queue ?? "";
  return [...new Set(fields.Send?.map((followUp) => followUp.Queue))].join(" or ");
}

/** Children may overflow their queue without asking. */
export function withOverflow(ending: Ending, isAsked: boolean): Ending {
  if (ending.action === "ReturnMessage") return ending;
  return { action: "DeleteMessage", fields: { ...ending.fields, Overflow: isAsked || undefined } };
}
