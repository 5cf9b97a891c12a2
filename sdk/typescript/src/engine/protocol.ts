// What the application's thread and the stream's thread share. The first runs jobs (dispatcher.ts). The second has the connections and
// keeps the leases (thread/), so it goes on while a job blocks the event loop.

import { performance } from "../clock.js";
import type { Failure } from "../errors.js";
import type { Ending, Output, Pause, StepWrite, Unsaved } from "../run-protocol.js";
import type { Settings } from "../settings.js";

export type * from "../run-protocol.js";

/**
 * Each job has one of these states in shared memory. Both threads change it with compare-and-swap, so a job either begins or returns.
 *
 *     offered ------------------------> begun -> done
 *     offered -> reserved -> confirmed -> begun          (a last attempt, or a job of a batch)
 *     offered, reserved or confirmed -> returned
 *
 * "done" is a success with nothing to store. The stream's thread sees it even if the next job blocks the event loop.
 */
export const State = { offered: 0, reserved: 1, confirmed: 2, begun: 3, done: 4, returned: 5 } as const;

/** The place of a job's state. */
export interface Cell {
  readonly states: Int32Array;
  readonly index: number;
}

export function stateOf(cell: Cell): number {
  return Atomics.load(cell.states, cell.index);
}

export function changeState(cell: Cell, from: number, to: number): boolean {
  return Atomics.compareExchange(cell.states, cell.index, from, to) === from;
}

/** Lets the stream's thread return a job, unless the job has begun. */
export function withdraw(cell: Cell): void {
  for (const state of [State.offered, State.reserved, State.confirmed]) changeState(cell, state, State.returned);
}

const causes: Cause[] = ["lease_lost", "time_limit", "worker_stopping", "job_stopped"];

/**
 * A job in a child process has a second number: the ID of that process, or a negative one for the cause of its kill.
 * So the stream's thread can kill the child while the event loop is blocked, but never during its next job.
 */
function processIndex({ states, index }: Cell): number {
  return states.length / 2 + index;
}

export function lendProcess(cell: Cell, pid: number): void {
  Atomics.store(cell.states, processIndex(cell), pid);
}

/** Returns the ID of the process that the caller must kill, if there is one. */
export function claimProcess(cell: Cell, cause: Cause): number | undefined {
  const pid = Atomics.load(cell.states, processIndex(cell));
  return pid > 0 && Atomics.compareExchange(cell.states, processIndex(cell), pid, ~causes.indexOf(cause)) === pid ? pid : undefined;
}

/** Returns the cause if the process has been claimed. */
export function takeBackProcess(cell: Cell): Cause | undefined {
  return causes[~Atomics.exchange(cell.states, processIndex(cell), 0)];
}

/** Times pass between the threads as milliseconds since 1970. Date.now() would not do, because tests fake it in one thread. */
export function toWall(monotonic: number): number {
  return performance.timeOrigin + monotonic;
}

export function fromWall(wall: number): number {
  return wall - performance.timeOrigin;
}

/** What pauses the time limit: a step with a timeout by name, or a waiting save by number. */
export type PauseKey = string | number;

export const leaseLost: Failure = { code: "lease_lost", detail: "The job was cancelled, or another worker can get it." };

/** One queue of a worker. Times are milliseconds. */
export interface Plan {
  queue: string;
  concurrency: number;
  leaseMs: number;
  timeLimitMs: number;
  drainMs: number;
  /** How long a handler may take to return after the drain time, if not the usual time. */
  afterDrainMs?: number;
  /** A longer run gets a warning. */
  longRunMs?: number;
  /** A send or call to a missing queue fails only the attempt, because that queue may be deployed later. */
  retriesMissingTarget?: boolean;
  keepSlot: boolean;
  untilEmpty: boolean;
  children: ChildPlan | undefined;
  /** With it, concurrency counts batches. */
  batch?: BatchPlan | undefined;
}

export interface BatchPlan {
  size: number;
  waitMs: number;
  byGroup: boolean;
  /** The most jobs that run or wait. */
  slots: number;
}

/** The modules are URLs. */
export interface ChildPlan {
  module: string;
  middleware: string | undefined;
  lifespan?: string;
  maxJobs: number;
  importMs: number;
}

/** The slots that the queues of a Worker share. */
export interface Sharing {
  id: number;
  slots: number;
  isOrdered: boolean;
}

export const notBegun: Ending = { action: "ReturnMessage", fields: { NotBegun: true } };

/** Why a job is told to end. It is the code of the error in job.signal.reason. */
export type Cause = "lease_lost" | "time_limit" | "worker_stopping" | "job_stopped";

/** To the stream's thread. */
export type Command =
  | { type: "start"; worker: number; client: number; settings: Settings; plan: Plan; sharing: Sharing | undefined }
  | { type: "capacity"; worker: number; slots: number }
  /** For batches: how many jobs may have arrived in all, and which waiting ones need a new lease. */
  | { type: "fill"; worker: number; credit: number; renew: number[] }
  | { type: "done"; worker: number; ids: number[]; jobMs: number }
  | { type: "end"; worker: number; id: number; ending: Ending; keepsSlot: boolean; jobMs: number }
  | { type: "late"; worker: number; id: number; ending: Ending | undefined }
  | { type: "confirm"; worker: number; id: number }
  | { type: "save"; worker: number; id: number; number: number; fields: StepWrite; isUnexpected: boolean }
  | { type: "decided"; worker: number; id: number; ending: Ending }
  | { type: "pauseLimit"; worker: number; id: number; key: PauseKey; ms: number | undefined }
  | { type: "pauseDeliveries"; worker: number; id: number; number: number; pause: Pause }
  | { type: "postpone"; worker: number; id: number; seconds: number }
  | { type: "log"; worker: number; text: string; once?: string }
  | { type: "progress"; worker: number; id: number; memory: SharedArrayBuffer }
  | { type: "output"; worker: number; id: number; output: Output }
  | { type: "resume"; worker: number }
  | { type: "stop"; worker: number; drainMs: number; isSignal: boolean }
  | { type: "exit"; finished: Int32Array };

/** To the application's thread. "jobs" has the node's frame, because parsing it again is faster than cloning objects. */
export type Notice =
  | {
      type: "jobs";
      worker: number;
      firstId: number;
      frame: string;
      bodies?: (string | undefined)[] | undefined;
      states: Int32Array;
      leased: number;
    }
  | { type: "confirmed"; id: number; leased: number }
  | { type: "saved"; number: number; unsaved: Unsaved | undefined }
  | { type: "pauseAnswered"; worker: number; number: number }
  | { type: "saveWaits"; number: number }
  | { type: "stepOverdue"; id: number; step: string }
  | { type: "tell"; id: number; cause: Cause }
  | { type: "release"; id: number }
  | { type: "parked"; id: number }
  | { type: "subscribed"; worker: number }
  | { type: "paused"; worker: number }
  | { type: "log"; worker: number; text: string; once?: string; isRepeat?: boolean }
  | { type: "ended"; worker: number; failure: Failure | undefined };
