// What one run of a job gets from its worker, and what it asks the worker to write.

import type { WireCompensated } from "./compensated.js";
import type { Failure } from "./errors.js";
import type { Entry } from "./message.js";
import type { WireEntry } from "./steps/step-entry.js";

/** The level of the cluster that steps, waits and calls need. */
export const clusterLevel = 7;

/** A job as a node pushes it. */
export interface Pushed {
  MessageId: string;
  ReceiptHandle: string;
  Body: string;
  Attributes?: Record<string, string | { StringValue?: string; BinaryValue?: string }>;
  SystemAttributes: Record<string, string | undefined>;
  Topic?: string;
  Planned?: string;
  Compensates?: WireCompensated;
  Confirm?: boolean;
  Alone?: boolean;
  Failures?: { Error?: string; Worker?: string; Received: string; Failed: string }[];
  Steps?: WireEntry[];
  /** Of its frame. It is 0 without a limit. */
  MaxAttempts?: number;
  /** The milliseconds by which the clock of a test node is ahead. */
  Skipped?: number;
  /** Of its frame. It is undefined if the cluster is too old for steps. */
  Level?: number;
  Restarts?: number;
  Tries?: Try[];
  /** One of its attempts has failed in a worker that did not count tries. */
  Uncounted?: boolean;
}

export interface ReplayTime {
  /** How long the run had lasted when its handler asked for the step, wait or call. See steps/code-guard.ts. */
  ReplayMs?: number;
}

/** The value or the last failure of a step. */
export interface StepOutcome extends ReplayTime {
  Name: string;
  Value?: string;
  /** The types of the value. */
  Meta?: string | undefined;
  Error?: string;
  /** The function of a commit has given up, so the job can roll back again. */
  NoEffect?: true;
  /** With Error: the step has not decided to give up. */
  Technical?: true;
  /** It ran beside another step, wait or call. */
  Parallel?: true;
}

/** The options onRollback and commit of a try or a call. */
export interface RollbackFields {
  OnRollback?: Entry & { Queue: string };
  Commit?: true;
}

/** How often an unsaved step has begun, and a last failure that could not be saved yet. */
export interface Try extends RollbackFields, ReplayTime {
  Name: string;
  Count?: number;
  Attempts?: number;
  Error?: string;
  /** A handler in another language has cancelled the step. */
  Cancelled?: true;
}

export type StepWrite = { Step: StepOutcome; Send?: { Queue: string }[] } | { Try: Try; Send?: never };

/**
 * Why a step was not saved. With "stopping", the job returns without using an attempt.
 * "rollingBack" ends the run, too, but can also follow a successful save.
 */
export type Unsaved = Failure | "stopping" | "rollingBack" | Rejection;

/** The error of a job whose write the cluster has rejected. */
export interface Rejection {
  Error: string;
  Dead?: true;
  Technical?: true;
}

export type Pause = { Scope: "queue" | "group"; Seconds: number };

/** A piece of a run's output. Offset is the number of bytes before it, including dropped ones. */
export type Output = { Offset: number; Text: string };

/** What a running job asks of its worker. A child process needs the last two for the schemas of the queue. */
export type Call =
  | { type: "progress"; text: string }
  | { type: "output"; output: Output }
  | { type: "log"; text: string; once?: string }
  | { type: "isStopping"; step: string }
  /** The function of a step with a timeout begins, or has ended if ms is undefined. */
  | { type: "stepTimeout"; step: string; ms: number | undefined }
  | { type: "pauseDeliveries"; pause: Pause }
  | { type: "decided"; ending: Ending }
  | { type: "save"; fields: StepWrite; isUnexpected: boolean }
  | { type: "decode" | "encode"; text: string; types: string | undefined }
  | { type: "checkResult"; ending: Ending & { action: "DeleteMessage" }; types: string | undefined; isMissing: boolean };

export interface ReturnFields {
  Error?: string;
  DelaySeconds?: number;
  Dead?: boolean;
  FailedStep?: string;
  /** The position of a signal among the entries, from 1. A retry voids it. */
  FailedSignal?: number;
  /** The delivery then counts for no rate. */
  NotBegun?: true;
  Wait?: Wait;
  Restart?: Restart;
  Claim?: { MessageDeduplicationId: string; IfExists: string };
  /** The handler has not caught a stop, so the job is cancelled. */
  Stopped?: true;
  /** With Dead: this kind of failure sends the compensations. */
  RollBack?: true;
  /** With Dead: neither a decision nor a deadline is the cause. */
  Technical?: true;
  UnreadSignals?: number[];
}

export interface Restart {
  MessageBody: string;
  /** The types of the payload. */
  Meta?: string | undefined;
  Send?: { Queue: string }[];
  UnreadSignals?: number[];
}

export interface Wait extends RollbackFields, ReplayTime {
  Kind: "sleep" | "signal" | "call";
  Name: string;
  OtherNames?: string[];
  Stoppable?: true;
  Queue?: string;
  Children?: Entry[];
  Progress?: string;
  /** If the children do not fit, the node delays the job instead of rejecting the call. */
  Postpone?: true;
  /** Of a call, as in StepOutcome. */
  Parallel?: true;
  /** Of callMany. See steps/call-items.ts. */
  Meta?: string;
  /** The position of the signal that the run has got last, from 1. */
  Read?: number;
}

/** The write that ends an attempt. An unexpected error can come from a stop signal that has ended a child process. */
export type Ending =
  | { action: "DeleteMessage"; fields: { Result?: string; Send?: { Queue: string }[]; Overflow?: true; UnreadSignals?: number[] } }
  | { action: "ReturnMessage"; fields: ReturnFields; isUnexpected?: boolean };
