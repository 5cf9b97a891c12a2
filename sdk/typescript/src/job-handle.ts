import { type Action, cancelAction, signalAction, stopAction } from "./actions.js";
import { checkIdempotencyKey, checkNumber, checkOptions, checkStepName, checkSwitch } from "./check.js";
import { performance } from "./clock.js";
import { type Compensated, compensatedOf, type WireCompensated } from "./compensated.js";
import { hasCode, invalid, JobFailedError } from "./errors.js";
import type { Http } from "./net/http.js";
import { OutboxHandle } from "./outbox-handle.js";
import type { TableOption } from "./outbox-table.js";
import type { OutboxTransaction } from "./outbox-transaction.js";
import { entriesOf, type StepEntry, type WireEntry } from "./steps/step-entry.js";
import { unsavedReason } from "./steps/unsaved-value.js";
import type { Codec } from "./values/codec.js";
import { untyped } from "./values/json.js";
import { checkWorker, type WaitOptions, waitFor } from "./wait.js";
import { logWarnings, type Warn, type WireWarning } from "./warnings.js";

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
  /** The entries of a job with steps or signals, oldest first. Lists of several jobs do not have them. */
  steps?: StepEntry[];
  /** What a delayed job waits for. A wait can have a deadline, and a call has `children`, of which `open` have not ended. */
  waiting?: { kind: "sleep" | "signal" | "call"; name: string; until?: Date; children?: number; open?: number; otherNames?: string[] };
  /** Someone has called `stop`. It is recorded once it has ended a wait, call or restart, which `at` names. */
  stop?: { reason: string; by: string; recorded: boolean; at?: string };
  /** The job is cancelled, and its compensations were sent. `stop.reason` has the cause. */
  rolledBack?: boolean;
  /** How far a job with onRollback or commit has come. `commit` names its step or call. */
  rollback?: { state: "held" | "committing" | "committed" | "rolled_back"; compensations: number; commit?: string };
  /** How often the job has restarted, if at all. */
  restarts?: number;
  /** The job that has called this one, and the position in that call. */
  parent?: { queue: string; id: string; index: number };
  /** The topic from which the job is a copy. */
  topic?: string;
  /** What the job undoes, if a rollback has sent it. */
  compensates?: Compensated;
}

/** A piece of what a job has written with `job.output`. */
export interface OutputChunk {
  /** Counts from 1, and rises after each run that has failed or was cut off. Unlike `job.attempt`, it never falls. */
  attempt: number;
  /** How many bytes were lost before this chunk. */
  missing: number;
  /** It can be empty if bytes are missing. */
  text: string;
  /** The option `after` that continues behind this chunk. */
  end: number;
}

export interface OutputOptions extends WaitOptions {
  /** The `end` of the last chunk that you have. Default: 0, which reads from the start. */
  after?: number | undefined;
}

export interface CancelOptions {
  /** Deletes even a job that holds compensations, which are then never sent. Default: false. */
  force?: boolean | undefined;
  /** The unread sends with `ifExists: "signal"` start a new job. Default: false, so they are dropped. */
  keepSignals?: boolean | undefined;
}

/** @internal As a callback, cancel can get an event or an error. Such a value must neither fail nor force it. */
export function cancelOptionsOf(given: CancelOptions | undefined): CancelOptions | undefined {
  const names = ["force", "keepSignals"];
  if (given?.constructor === Object) checkOptions(given, names);
  return Object.keys(given ?? {}).every((key) => names.includes(key)) ? given : undefined;
}

/** @internal */
export interface Peeked {
  MessageId: string;
  Body: string;
  State: JobState;
  Attempts: number;
  Progress?: string;
  Result?: string;
  Output?: { Attempt: number; Missing?: number; Text?: string; End: number }[];
  OutputEnded?: boolean;
  KeepSeconds?: number;
  Failures?: { Error: string; Received: string; Failed: string }[];
  Sent?: string;
  Set?: string;
  MessageDeduplicationId?: string;
  MessageGroupId?: string;
  DeadLetterQueueSource?: string;
  Topic?: string;
  Compensates?: WireCompensated;
  WaitsFor?: string;
  ReplacedBy?: string;
  Until?: string;
  StepCount?: number;
  Steps?: WireEntry[];
  Waiting?: { Kind: "sleep" | "signal" | "call"; Name: string; Children?: number; Open?: number; OtherNames?: string[] };
  Stop?: { Reason?: string; By?: string; Recorded?: boolean };
  Restarts?: number;
  Rollback?: { State: NonNullable<JobStatus["rollback"]>["state"]; Compensations?: number; Commit?: string };
  Parent?: { Queue: string; MessageId: string; Index: number };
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
  if (job.Topic) status.topic = job.Topic;
  if (job.Compensates) status.compensates = compensatedOf(job.Compensates, untyped);
  if (job.WaitsFor) status.waitsFor = job.WaitsFor;
  if (job.ReplacedBy) status.replacedBy = job.ReplacedBy;
  if (job.Steps) status.steps = entriesOf(job.Steps);
  if (job.Parent) status.parent = { queue: job.Parent.Queue, id: job.Parent.MessageId, index: job.Parent.Index };
  if (job.Restarts) status.restarts = job.Restarts;
  if (job.Rollback) {
    const { State: state, Compensations: compensations = 0, Commit: commit } = job.Rollback;
    status.rollback = { state, compensations, ...(commit && { commit }) };
    status.rolledBack = state === "rolled_back";
  }
  if (job.Stop) {
    const { Reason: reason = "", By: by = "", Recorded: recorded = false } = job.Stop;
    status.stop = { reason, by, recorded };
    const entry = job.Steps?.findLast(({ Kind, Voided }) => Kind === "stop" && !Voided);
    if (entry) status.stop.at = entry.Name;
  }
  if (job.Waiting) {
    const { Kind: kind, Name: name, Children: children, Open: open = 0 } = job.Waiting;
    status.waiting = children ? { kind, name, children, open } : { kind, name };
    if (job.Waiting.OtherNames) status.waiting.otherNames = job.Waiting.OtherNames;
    if (job.Until) status.waiting.until = new Date(job.Until);
  }
  return status;
}

/** @internal */
export interface JobSource {
  http: Http;
  queue: string;
  path: string;
  result: Codec;
  warn: Warn;
  /** Returns true if a test has recorded the action, and no request may follow. */
  intercept?: (action: Action) => boolean;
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
    let advice = checkWorker;
    const look = async (wait: number, deadline: number, signal?: AbortSignal) => {
      const job = await this.#peek(name, wait, deadline, signal);
      name = { MessageId: job.MessageId }; // the key can be free when the job has ended
      if (job.Rollback?.State === "rolled_back") {
        throw new JobFailedError(job.MessageId, "cancelled", job.Stop?.Reason ?? "", undefined, true);
      }
      if (job.State === "dead" || job.State === "cancelled" || job.State === "expired") {
        throw new JobFailedError(job.MessageId, job.State, job.Failures?.at(-1)?.Error ?? "", job.ReplacedBy);
      }
      // A node rejects the wait for such a job, but a short timeout makes no wait.
      if (!job.KeepSeconds) advice = "It is not kept, so it will have no result. Send it with the option keep.";
      return job.State === "done" ? job : undefined;
    };
    const done = await waitFor(this.#source.http.waits, this.id ? `Job ${this.id}` : "The job", options, look, () => advice);
    const reason = unsavedReason(done.Result);
    if (reason !== undefined) throw invalid(`Job ${done.MessageId} is done, but its result was not saved. ${reason}`, "invalid_result");
    return (done.Result ? this.#source.result.decode(done.Result) : this.#source.result.decodeMissing()) as Out;
  }

  /**
   * Follows the output of a kept job until the job has ended, whichever way. It does not follow a replacement.
   * It needs the same permission as `result`, and the timeout is for the whole iteration.
   */
  async *output(options: OutputOptions = {}): AsyncGenerator<OutputChunk, void, undefined> {
    checkOptions(options, ["after", "timeout", "signal"]);
    const { after = 0, ...waitOptions } = options;
    const began = performance.now();
    const what = this.id ? `Job ${this.id}` : "The job";
    let position = checkNumber("after", after, 0, Number.MAX_SAFE_INTEGER);
    let name = this.#name;
    let page: Peeked | undefined;
    const look = async (wait: number, deadline: number, signal?: AbortSignal) => {
      const isLate = page && performance.now() - began >= 1000 * (options.timeout ?? Infinity);
      const job = await this.#peek(name, wait, deadline, signal, position);
      name = { MessageId: job.MessageId };
      return job.OutputEnded || (job.Output?.length && !isLate) ? job : undefined;
    };
    while (!page?.OutputEnded) {
      page = await waitFor(this.#source.http.waits, what, waitOptions, look, undefined, page && began);
      for (const { Attempt: attempt, Missing: missing = 0, Text: text = "", End: end } of page.Output ?? []) {
        position = end;
        yield { attempt, missing, text, end };
      }
    }
  }

  /** Deletes the job and tells its worker, or returns false if it is finished. This needs the right manage, or send while it has its key. */
  cancel(options: CancelOptions | undefined): Promise<boolean>;
  /** Deletes the job as above. This form also fits where a callback gets an event or an error. */
  cancel(): Promise<boolean>;
  async cancel(given?: CancelOptions): Promise<boolean> {
    const options = cancelOptionsOf(given);
    if (this.#source.intercept?.(cancelAction)) return true;
    const Force = flagOf("force", options?.force);
    const KeepSignals = flagOf("keepSignals", options?.keepSignals);
    return this.#byIdOrKey((name) => this.#delete(name, { Force, KeepSignals }));
  }

  /**
   * Makes a job ready again that is dead or in its retry delay. For any other job, it fails with `wrong_state`.
   * This needs the right manage.
   */
  async retry(
    options: {
      /** Up to 100 steps or calls of a dead job that run again, whatever has followed them. Default: none. */
      redo?: readonly string[] | undefined;
      /** Up to 100 calls of a dead job whose children all run again, even the successful ones. Default: none. */
      redoCalls?: readonly string[] | undefined;
      /** The job gets the signal of which it has died once more. Default: false, so that signal is dropped. */
      keepSignals?: boolean | undefined;
      /** Retries although that may repeat or undo work, as when a newer job with the key is open or done. Default: false. */
      force?: boolean | undefined;
    } = {},
  ): Promise<void> {
    checkOptions(options, ["redo", "redoCalls", "keepSignals", "force"]);
    const Redo = checkRedo("redo", options.redo);
    const RedoCalls = checkRedo("redoCalls", options.redoCalls);
    const KeepSignals = flagOf("keepSignals", options.keepSignals);
    const Force = flagOf("force", options.force);
    const { http, path } = this.#source;
    const body = { Action: "ReturnMessage", ...checked(this.#name), OnlyFailed: true, Redo, RedoCalls, KeepSignals, Force };
    const once = { hasIdempotencyKey: true, keyHeader: "Return-Idempotency-Key" } as const;
    this.#logWarnings(await http.call({ method: "POST", path, body, expect: "State", ...once }));
  }

  /**
   * Gives a value to `job.waitFor(name)`, as JSON of up to 256 KiB. An early signal is kept, and a retried one is stored once.
   * It throws NotFoundError if the job is finished or was not sent yet. It needs the right send, and for a handle with an ID
   * also that the job is the caller's own or has its key. The right manage works for all jobs.
   */
  async signal(
    name: string,
    value?: unknown,
    options: {
      /** Calls with the same key and value store one signal, while the cluster remembers it: 2 to 10 minutes. Default: a random key. */
      idempotencyKey?: string | undefined;
    } = {},
  ): Promise<void> {
    const signal = signalAction(name, value);
    checkOptions(options, ["idempotencyKey"]);
    if (this.#source.intercept?.(signal)) return;
    await this.#tell({ Action: "SignalMessage", Name: signal.Name, Value: signal.body || undefined }, options);
  }

  /**
   * Asks the job to end, or returns false if it is finished. Its current or next wait or call throws
   * StoppedError, so the handler can clean up. A job that has never begun is cancelled.
   * A job that holds compensations rolls back instead, whatever its handler does.
   * In an `interruptible` queue, `job.signal` of a running job aborts.
   * The reason has up to 256 bytes. This needs the same rights as `cancel`.
   */
  async stop(
    reason = "",
    options: {
      /** Rolls back a job that is dead with commit_unknown. This needs the manage permission. Default: false. */
      force?: boolean | undefined;
      /** If the job's commit has begun, nothing changes, and this throws ConflictError with stop_too_late. Default: false. */
      beforeCommit?: boolean | undefined;
      /** As for `signal`. Default: a random key. */
      idempotencyKey?: string | undefined;
    } = {},
  ): Promise<boolean> {
    checkOptions(options, ["idempotencyKey", "force", "beforeCommit"]);
    const stop = stopAction(reason, options.beforeCommit);
    if (this.#source.intercept?.(stop)) return true;
    const { BeforeCommit } = stop;
    const Force = flagOf("force", options.force);
    try {
      await this.#tell({ Action: "StopMessage", Reason: reason || undefined, Force, BeforeCommit }, options);
      return true;
    } catch (error) {
      if (hasCode(error, "message_not_found")) return false;
      throw error;
    }
  }

  /** @internal Only the type KeyHandle shows it. Callers without a type checker get an error for an ID. */
  viaOutbox(db: OutboxTransaction, options: TableOption = {}): OutboxHandle {
    if ("MessageId" in this.#name) {
      throw invalid("viaOutbox needs the handle of a key, but this handle has an ID. Write jobType.job(key).viaOutbox(tx).");
    }
    checkOptions(options, ["table"]);
    const outbox = { db, table: options.table, queue: this.#source.queue, method: "viaOutbox" } as const;
    return new OutboxHandle(outbox, this.#name.MessageDeduplicationId, this.#name.MessageGroupId);
  }

  /** Sends a signal or a stop. */
  async #tell(fields: object, options: { idempotencyKey?: string | undefined }): Promise<void> {
    const { idempotencyKey } = options;
    if (idempotencyKey !== undefined) checkIdempotencyKey(idempotencyKey);
    const { http, path } = this.#source;
    const response = await this.#byIdOrKey<object>((job) => {
      const body = { ...fields, ...checked(job), Ended: undefined }; // both find a dead job by themselves
      return http.call({ method: "POST", path, body, expect: "MessageId", hasIdempotencyKey: true, idempotencyKey });
    });
    this.#logWarnings(response);
  }

  /** The right send can be enough for the key where it is not for the ID. */
  async #byIdOrKey<T>(act: (name: JobName) => Promise<T>): Promise<T> {
    try {
      return await act(this.#name);
    } catch (error) {
      if (!this.#key || !hasCode(error, "forbidden")) throw error;
      // The key may belong to a later job by now.
      const holder = await this.#peek(this.#key, 0, Infinity).catch(() => undefined);
      if (holder?.MessageId !== this.id) throw error;
      return act(this.#key);
    }
  }

  async #delete(name: JobName, fields: object): Promise<boolean> {
    const { http, path } = this.#source;
    const body = { Action: "DeleteMessage", ...checked(name), ...fields };
    return http.delete({ method: "POST", path, body }, "message_not_found", (response) => this.#logWarnings(response));
  }

  #logWarnings({ Warnings }: { Warnings?: WireWarning[] }): void {
    const job = "MessageId" in this.#name ? this.#name.MessageId : this.#name.MessageDeduplicationId;
    logWarnings(job, Warnings, this.#source.warn);
  }

  async #peek(name: JobName, wait: number, deadline: number, signal?: AbortSignal, OutputAfter?: number): Promise<Peeked> {
    const { http, path } = this.#source;
    const body = { Action: "PeekMessage", ...checked(name), WaitTimeSeconds: wait || undefined, OutputAfter };
    const call = { method: "POST", path, body, expect: "Messages", isRead: true, wait, deadline, signal } as const;
    return (await http.call<{ Messages: [Peeked] }>(call)).Messages[0];
  }
}

/** A request leaves out a switch that is off. */
function flagOf(option: string, value: boolean | undefined): true | undefined {
  return checkSwitch(option, value) || undefined;
}

function checkRedo(option: string, names: readonly string[] = []): string[] | undefined {
  if (!Array.isArray(names) || names.length > 100) throw invalid(`${option} must be an array of up to 100 names, such as ["ship"].`);
  return names.length > 0 ? names.map((name) => checkStepName(name)) : undefined;
}

function checked(name: JobName): JobName {
  if (!("MessageId" in name) || name.MessageId) return name;
  throw invalid("This send has stored nothing, because its set was sealed already. set.jobs() has the members.");
}
