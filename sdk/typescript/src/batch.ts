import { FastQueueError, toError } from "./errors.js";
import { JobHandle, type JobName, type JobSource } from "./job-handle.js";
import { type Entry, maxMessageBytes, sizeOf } from "./message.js";
import { requestSend, type SendResponse } from "./net/send-request.js";

/** Some messages of sendMany have failed. */
export class BatchError<Out = unknown> extends FastQueueError {
  override name = "BatchError";

  constructor(
    /** A handle or an error for each message, in their order. */
    readonly jobs: (JobHandle<Out> | FastQueueError)[],
  ) {
    const errors = jobs.filter((job) => job instanceof FastQueueError);
    const hadNoEffect = errors.length === jobs.length && errors.every((error) => error.outcome === "not_applied");
    super({
      code: "batch_failed",
      detail: `${errors.length} of ${jobs.length} messages have failed, and the field jobs says which. The first: ${errors[0]?.message}`,
      outcome: hadNoEffect ? "not_applied" : "unknown",
    });
  }
}

const maxBatchEntries = 1000;

/**
 * @internal Sends any number of messages in their order, and stops after a request with a failed message, which later ones would overtake.
 * It throws only if the first request fails as a whole.
 */
export async function sendEntries<Out>(source: JobSource, entries: Entry[]): Promise<(JobHandle<Out> | FastQueueError)[]> {
  const jobs: (JobHandle<Out> | FastQueueError)[] = [];
  for (const batch of batchesOf(entries)) {
    try {
      jobs.push(...jobsOf<Out>(source, batch, await requestSend(source.http, source.path, batch)));
    } catch (error) {
      if (jobs.length === 0 || !(error instanceof FastQueueError)) throw error;
      jobs.push(...batch.map(() => error));
    }
    if (jobs.slice(-batch.length).some((job) => job instanceof FastQueueError)) {
      const unsent = new FastQueueError({ code: "not_sent", detail: "An earlier message has failed. Send this message again." });
      return entries.map((_, i) => jobs[i] ?? unsent);
    }
  }
  return jobs;
}

function* batchesOf(entries: Entry[]): Generator<Entry[]> {
  let batch: Entry[] = [];
  let bytes = 0;
  for (const entry of entries) {
    const size = sizeOf(entry);
    if (batch.length === maxBatchEntries || (batch.length > 0 && bytes + size > maxMessageBytes)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(entry);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}

/** @internal Returns a handle or an error for each entry of a request. */
export function jobsOf<Out>(source: JobSource, batch: Entry[], response: SendResponse): (JobHandle<Out> | FastQueueError)[] {
  const jobs = new Array<JobHandle<Out> | FastQueueError>(batch.length);
  for (const { Id, MessageId, Duplicate } of response.Successful) {
    jobs[Number(Id)] = new JobHandle(source, { MessageId }, Duplicate, keyOf(batch[Number(Id)] as Entry));
  }
  // The cluster keeps no result for a batch that has stored nothing.
  const outcome = response.hasDoubt && response.Successful.length === 0 ? "unknown" : "not_applied";
  for (const { Id, Code, Message } of response.Failed) {
    const entry = batch[Number(Id)] as Entry;
    const isSkipped = Code === "set_sealed" && source.http.sealedSets.has(entry.Set ?? ""); // an earlier attempt has sent all members
    jobs[Number(Id)] = isSkipped
      ? new JobHandle(source, { MessageId: "" }, true, keyOf(entry))
      : toError({ code: Code, detail: Message, status: statusOf(Code), outcome });
  }
  return jobs;
}

function keyOf({ MessageDeduplicationId, MessageGroupId }: Entry): JobName | undefined {
  return MessageDeduplicationId === undefined ? undefined : { MessageDeduplicationId, MessageGroupId };
}

/** The entries of a batch have a code, but no status. */
function statusOf(code: string): number {
  if (code === "queue_full" || code === "busy") return 429;
  if (code === "forbidden") return 403;
  if (code.endsWith("_not_found")) return 404;
  return code === "invalid" || code === "message_too_long" ? 400 : 409;
}
