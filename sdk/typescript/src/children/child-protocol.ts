// What a worker (child-process.ts) and its child processes (child/) share.

import type { Call, Cause, Ending, Pushed } from "../engine/protocol.js";

/** It is set until the preloads of a child have run. */
export const childVariable = "FASTQUEUE_CHILD_PROCESS";
/** In a child, the global with this key is a function that ends the worker with an error. */
export const childKey = Symbol.for("fastqueue.child");
/** The child's end of a pipe that closes with the worker. It carries progress, as lines with [job number, text]. */
export const lifelineFd = 4;
/** The child's end of a pipe that blocks. It carries LastWords as JSON, because an exit drops the rest of a long message. */
export const lastWordsFd = 5;
/** The file of spill.ts in the child. Without one, an unused pipe reserves the number. */
export const spillFd = 6;
/** How long a child that is no longer needed can clean up. */
export const retireMs = 1000;
/** The same with a lifespan to close. */
export const closeLifespanMs = 10_000;

/** The only argument of a child, as JSON. */
export interface Setup {
  queues: QueueSetup[];
  middleware: string | undefined;
  lifespan: string | undefined;
  /** The shortest one of the queues. */
  leaseMs: number;
}

export interface QueueSetup {
  queue: string;
  module: string;
  isText: boolean;
  hasPayloadSchema: boolean;
  hasResultSchema: boolean;
  isOfApp: boolean;
}

/** The message with the ending of a job, if it was still on its way at the exit or the kill. */
export interface LastWords {
  number: number;
  message: FromChild;
}

export type ToChild =
  | { fastqueue: "run"; number: number; queue: number; message: Pushed }
  | { fastqueue: "tell"; cause: Cause }
  | { fastqueue: "response"; id: number; value?: unknown; thrown?: PortableError };

/** The reason of an ordinary error, or the fields of a GiveUp or RetryAfter, whose class cannot reach a child process. */
export type PortableError = string | { name: "GiveUp"; reason: string } | { name: "RetryAfter"; seconds: number; reason?: string };

/** Loaders and the handler can send other messages. */
export type FromChild =
  | { fastqueue: "ready" }
  /** Only before a last attempt. */
  | { fastqueue: "begins" }
  | { fastqueue: "unusable"; detail: string }
  | { fastqueue: "uncaught"; reason: string }
  /** A job has damaged the child. It goes on, but must get no other job. */
  | { fastqueue: "leftover"; reason: string }
  /** A process that the child has started itself. */
  | { fastqueue: "spawned" | "reaped"; pid: number }
  | { fastqueue: "call"; id: number; call: Call }
  /** A warning can come after the end of its job, so it has the index of its queue. */
  | { fastqueue: "log"; queue: number; call: Call }
  /** With wouldOverlap, a failed attempt has left a process that would run during the retry. A restart keeps the progress. */
  | { fastqueue: "end"; ending: Ending | undefined; wouldOverlap: boolean; progress: string | undefined };
