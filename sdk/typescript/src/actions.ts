// Signals, stops and cancels, as direct calls, the outbox and recordings share them.

import { checkStepName, checkSwitch, checkText } from "./check.js";
import { invalid } from "./errors.js";
import type { TestSend } from "./test-send.js";
import { Codec } from "./values/codec.js";
import type { Stored } from "./values/types.js";

const maxStopReasonBytes = 256;

/** @internal */
export interface Action {
  Action: "signal" | "stop" | "cancel";
  Name?: string;
  BeforeCommit?: true | undefined;
  /** The encoded value of a signal, or the reason of a stop. */
  body: string;
}

/** @internal */
export function signalAction(name: string, value: unknown): Action {
  const codec = new Codec("value", false, undefined, { hasTypes: false });
  return { Action: "signal", Name: checkStepName(name), body: (codec.encode(value) as Stored).text };
}

/** @internal */
export function stopAction(reason: string, beforeCommit: boolean | undefined): Action {
  const size = Buffer.byteLength(checkText("The reason", reason));
  if (size > maxStopReasonBytes) {
    throw invalid(`The reason has ${size} bytes, and the limit is ${maxStopReasonBytes}.`);
  }
  return { Action: "stop", BeforeCommit: checkSwitch("beforeCommit", beforeCommit) || undefined, body: reason };
}

/** @internal */
export const cancelAction: Action = { Action: "cancel", body: "" };

/** A signal, stop, cancel or change of a customer schedule during a recording. */
export interface RecordedAction {
  queue: string;
  action: "signal" | "stop" | "cancel" | "schedule" | "unschedule";
  /** The key of the handle. */
  key?: string;
  /** The ID of a schedule, or of a handle that a recorded send has returned. */
  id?: string;
  /** The name of a signal. */
  name?: string;
  /** The value of a signal, as the job would get it. */
  value?: unknown;
  /** The reason of a stop. */
  reason?: string;
  /** The stop has the option `beforeCommit`. */
  beforeCommit?: true;
  cron?: string;
  timeZone?: string;
  /** What a schedule would send. */
  job?: TestSend;
}

/** @internal The recordings that run. */
export const actionRecordings = new Set<RecordedAction[]>();

/** @internal Returns false if no recording runs. */
export function recordAction(job: Pick<RecordedAction, "queue" | "key" | "id">, action: Action): boolean {
  if (actionRecordings.size === 0) return false;
  const recorded: RecordedAction = { ...job, action: action.Action };
  if (action.Name) recorded.name = action.Name;
  if (action.Action === "signal" && action.body) recorded.value = JSON.parse(action.body);
  if (action.Action === "stop") recorded.reason = action.body;
  if (action.BeforeCommit) recorded.beforeCommit = true;
  return addToRecordings(recorded);
}

/** @internal Returns false if no recording runs. */
export function addToRecordings(recorded: RecordedAction): boolean {
  for (const actions of actionRecordings) actions.push(recorded);
  return actionRecordings.size > 0;
}
