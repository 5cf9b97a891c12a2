import type { Codec } from "./codec.js";
import { hasCode, invalid, JobFailedError } from "./errors.js";
import type { Http } from "./http.js";
import { type WaitOptions, waitFor } from "./wait.js";

export type JobState = "delayed" | "ready" | "leased" | "dead" | "done" | "cancelled" | "expired";

export interface JobStatus {
  id: string;
  state: JobState;
  attempts: number;
  /** The latest progress of a running job. */
  progress: string | undefined;
  /** The error of the last failed attempt. */
  reason: string | undefined;
  /** The errors of the latest failed attempts, with the newest one last. */
  errors: string[];
  /** The ID of the running job that this one has replaced. It is delayed until that job ends. */
  waitsFor?: string;
  /** The ID of the newer job that has replaced this one with `ifExists`. */
  replacedBy?: string;
}

/** @internal */
export interface Peeked {
  MessageId: string;
  Body: string;
  State: JobState;
  Attempts: number;
  Progress?: string;
  Result?: string;
  Failures?: { Error: string }[];
  MessageDeduplicationId?: string;
  MessageGroupId?: string;
  DeadLetterQueueSource?: string;
  WaitsFor?: string;
  ReplacedBy?: string;
}

/** @internal */
export function statusOf(job: Peeked): JobStatus {
  const errors = (job.Failures ?? []).map((failure) => failure.Error ?? "");
  const status: JobStatus = {
    id: job.MessageId,
    state: job.State,
    attempts: job.Attempts,
    progress: job.Progress,
    reason: errors.at(-1),
    errors,
  };
  if (job.WaitsFor) status.waitsFor = job.WaitsFor;
  if (job.ReplacedBy) status.replacedBy = job.ReplacedBy;
  return status;
}

/** @internal */
export interface JobSource {
  http: Http;
  path: string;
  result: Codec;
}

/** @internal */
export type JobName =
  { MessageId: string } | { MessageDeduplicationId: string; MessageGroupId: string | undefined; Ended?: true | undefined };

/** Names a job that was sent. A handle from queue.job({ key }) has no ID. */
export class JobHandle<Out = unknown, Id extends string | undefined = string> {
  readonly id: Id;
  /** The key was taken, so this is the earlier job. Also true, with the ID "", for a member of a set that existOk has found sealed. */
  readonly duplicate: boolean;
  readonly #source: JobSource;
  readonly #name: JobName;
  readonly #key: JobName | undefined;

  /** @internal */
  constructor(source: JobSource, name: JobName, duplicate = false, key?: JobName) {
    this.id = ("MessageId" in name ? name.MessageId : undefined) as Id;
    this.duplicate = duplicate;
    this.#source = source;
    this.#name = this.id === "" && key ? key : name;
    this.#key = key;
  }

  /** Returns the current state. A finished job that is not kept gives NotFoundError. */
  async status(): Promise<JobStatus> {
    return statusOf(await this.#peek(this.#name, 0, Infinity));
  }

  /**
   * Waits for the result of a kept job. It throws JobFailedError if the job is dead, cancelled or expired.
   * If `ifExists` has cancelled the job, the error has the ID of the newer one in `replacedBy`.
   */
  async result(options: WaitOptions = {}): Promise<Out> {
    let name = this.#name;
    const done = await waitFor(this.#source.http.waits, this.id ? `Job ${this.id}` : "The job", options, async (wait, deadline, signal) => {
      const job = await this.#peek(name, wait, deadline, signal);
      name = { MessageId: job.MessageId }; // the key can be free when the job has ended
      if (job.State === "dead" || job.State === "cancelled" || job.State === "expired") {
        throw new JobFailedError(job.MessageId, job.State, job.Failures?.at(-1)?.Error ?? "", job.ReplacedBy);
      }
      return job.State === "done" ? job : undefined;
    });
    return (done.Result ? this.#source.result.decode(done.Result) : this.#source.result.decodeMissing()) as Out;
  }

  /** Deletes the job and tells its worker, or returns false if it is finished. This needs the right manage, or send while it has its key. */
  async cancel(): Promise<boolean> {
    try {
      return await this.#delete(this.#name);
    } catch (error) {
      if (!this.#key || !hasCode(error, "forbidden")) throw error;
      // The key may belong to a later job by now.
      const holder = await this.#peek(this.#key, 0, Infinity).catch(() => undefined);
      if (holder?.MessageId !== this.id) throw error;
      return this.#delete(this.#key);
    }
  }

  async #delete(name: JobName): Promise<boolean> {
    const { http, path } = this.#source;
    if ("Ended" in name && name.Ended) await http.requireLevel3("ended");
    return http.delete({ method: "POST", path, body: { Action: "DeleteMessage", ...checked(name) } }, "message_not_found");
  }

  async #peek(name: JobName, wait: number, deadline: number, signal?: AbortSignal): Promise<Peeked> {
    const { http, path } = this.#source;
    const body = { Action: "PeekMessage", ...checked(name), WaitTimeSeconds: wait || undefined };
    const call = { method: "POST", path, body, expect: "Messages", isRead: true, wait, deadline, signal } as const;
    return (await http.call<{ Messages: [Peeked] }>(call)).Messages[0];
  }
}

function checked(name: JobName): JobName {
  if (!("MessageId" in name) || name.MessageId) return name;
  throw invalid("This send has stored nothing, because its set was sealed already. set.jobs() has the members.");
}
