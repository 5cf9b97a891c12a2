export { App } from "./app/app.js";
export { type Dead, deadOf } from "./app/dead.js";
export type { AppJob, AppTopic } from "./app/declared.js";
export type { DefinedJob } from "./app/defined.js";
export type { KeyHandle } from "./app/key-handle.js";
export type { AppLimiter } from "./app/limiter.js";
export type {
  AppCheckOptions,
  AppOptions,
  AppWorkOptions,
  BatchOptions,
  JobOptions,
  LimiterOptions,
  RemoteOptions,
  TopicOptions,
} from "./app/options.js";
export type { OutboxOptions } from "./app/outbox.js";
export { BatchError } from "./batch.js";
export { Client } from "./client.js";
export type { CustomerSchedule, ScheduleFilter, ScheduleId, ScheduleOptions } from "./customer-schedule.js";
export { type Erased, ErasureIncompleteError } from "./erasure.js";
export {
  AuthError,
  ConflictError,
  FastQueueError,
  InvalidError,
  JobFailedError,
  NotFoundError,
  type Outcome,
  QueueFullError,
  UnavailableError,
  UpgradeError,
  WaitTimeoutError,
} from "./errors.js";
export { type DurableJob, GiveUp, type Job, type JobFailure, RetryAfter, type RetryAfterOptions, type WorkflowJob } from "./job.js";
export type { JobFilter } from "./job-filter.js";
export { type CancelOptions, JobHandle, type JobState, type JobStatus, type OutputChunk, type OutputOptions } from "./job-handle.js";
export { JobSet, type SetStatus } from "./job-set.js";
export type { Lifespan } from "./lifespan.js";
export { logFields } from "./log-fields.js";
export type { IfExists, Message, SendOptions } from "./message.js";
export type { Middleware } from "./middleware.js";
export type { Module } from "./module.js";
export type { OutboxHandle } from "./outbox-handle.js";
export type { OutboxConnection, OutboxTransaction } from "./outbox-transaction.js";
export { Queue, type QueueOptions } from "./queue.js";
export type { QueueDetails, Subscriber } from "./queue-details.js";
export type { GivenSettings, QueueSettings, QueueUpdate } from "./queue-settings.js";
export type { FoundJob, JobCounts } from "./search.js";
export type { SetCounts } from "./set-members.js";
export type { ClientOptions, Logger } from "./settings.js";
export type {
  CallManyOptions,
  CallOptions,
  ChildOptions,
  Kept,
  RollbackOptions,
  Saved,
  SignalOptions,
  StepOptions,
  StopOptions,
} from "./steps/step.js";
export type { StepEntry } from "./steps/step-entry.js";
export { ChildFailedError, isFailure, RunEnded, SignalTimeoutError, StepFailedError, StoppedError } from "./steps/step-errors.js";
export type { Schema } from "./values/schema.js";
export { VERSION } from "./version.js";
export type { WaitOptions } from "./wait.js";
export type { HandlerOptions, RunOptions, WorkerOptions, WorkOptions } from "./work-options.js";
export { Worker } from "./worker.js";
