import { recordAction } from "../actions.js";
import { checkKey } from "../check.js";
import { hasCode } from "../errors.js";
import { type CancelOptions, cancelOptionsOf, JobHandle, type JobSource } from "../job-handle.js";
import { pathOf } from "../net/http.js";
import type { OutboxHandle } from "../outbox-handle.js";
import type { TableOption } from "../outbox-table.js";
import type { OutboxTransaction } from "../outbox-transaction.js";
import type { Queue } from "../queue.js";
import type { Codec } from "../values/codec.js";
import type { Warn } from "../warnings.js";
import { boundClient, recordingUsesUrl } from "./binding.js";

/** The handle from `jobType.job(key)`. */
export interface KeyHandle<Out = unknown> extends JobHandle<Out, undefined> {
  /** Signals, stops or cancels the job only if your PostgreSQL transaction commits. */
  viaOutbox(db: OutboxTransaction, options?: TableOption): OutboxHandle;
}

interface JobType {
  name: string;
  result: Codec;
  owner: { warn: Warn; hasOwnClient: boolean };
  /** Reading it needs a client. */
  queue: Pick<Queue, "job" | "parts">;
}

function hasNode({ owner }: JobType): boolean {
  return Boolean(boundClient()) || owner.hasOwnClient || recordingUsesUrl();
}

/** @internal Returns a handle that needs a client only for a request, so not for the outbox or in a recording. */
export function handleOfKey<Out>(type: JobType, key: string): KeyHandle<Out> {
  const source: JobSource = {
    get http() {
      return type.queue.parts.connection.http;
    },
    queue: type.name,
    path: pathOf("queue", type.name),
    result: type.result,
    warn: (text, once = text) => type.owner.warn(`queue ${type.name}: ${text}`, `${type.name} ${once}`),
    // A node can have the job from before the recording, so it still gets the request.
    intercept: (action) => recordAction({ queue: type.name, key }, action) && !hasNode(type),
  };
  const name = { MessageDeduplicationId: checkKey(key), MessageGroupId: undefined };
  const handle = new JobHandle<Out, undefined>(source, { ...name, Ended: true });
  // With `Ended`, a cancel would need the permission manage, and delete a finished job.
  const cancel = async (given?: CancelOptions) => {
    if (await new JobHandle(source, name).cancel(given)) return true;
    const options = cancelOptionsOf(given);
    if (!options?.force && !options?.keepSignals) return false;
    // Both options are also meant for a dead job, which only `Ended` finds.
    const found = await handle.status().catch((error) => (hasCode(error, "message_not_found") ? undefined : Promise.reject(error)));
    return found?.state === "dead" && type.queue.job(found.id).cancel(options);
  };
  return Object.assign(handle, { cancel });
}
