import { randomUUID } from "node:crypto";
import { type Action, actionRecordings, type RecordedAction, recordAction } from "../actions.js";
import { invalid } from "../errors.js";
import { JobHandle, type JobSource } from "../job-handle.js";
import { type Outgoing, origin } from "../outgoing.js";
import type { Kept } from "../steps/step.js";
import { describeSent, type TestSend } from "../test-send.js";
import { warnOnce } from "../warnings.js";
import type { Declared } from "./declared.js";

/** The recorded sends in their order. */
export interface Recording extends Array<TestSend> {
  /** Returns the payloads of one job type or topic. */
  of<In, Out, Sent>(target: Declared<In, Out, Sent>): Kept<Sent>[];
}

/** The recorded signals, stops and cancels, and the calls of `scheduleFor` and `unscheduleFor`. */
export interface RecordedActions {
  /** The direct ones and those of `viaOutbox`, in their order. */
  readonly actions: RecordedAction[];
}

/** @internal The recordings that run. */
export const recordings = new Set<TestSend[]>();

/**
 * Runs a function, and returns what the Apps of this process send meanwhile. Nothing reaches a node or an outbox.
 * It covers the whole process, so do not run such tests concurrently in one file.
 */
export async function recording(run: () => unknown): Promise<Recording & RecordedActions> {
  if (typeof run !== "function") throw invalid("recording takes a function, as in await recording(() => checkout()).");
  const sent: TestSend[] = [];
  const actions: RecordedAction[] = [];
  recordings.add(sent);
  actionRecordings.add(actions);
  try {
    await run();
  } finally {
    recordings.delete(sent);
    actionRecordings.delete(actions);
  }
  const of = ({ name }: Declared) => sent.filter(({ queue }) => queue === name).map(({ data }) => data);
  return Object.defineProperties(sent, { of: { value: of }, actions: { value: actions } }) as Recording & RecordedActions;
}

const noNode: Pick<JobSource, "http"> = {
  get http(): never {
    throw invalid("A recorded job has only an ID. To run it, use bindApps(await startNode()) instead of recording.");
  },
};

/** @internal */
export function record<Out>(job: Outgoing): JobHandle<Out> {
  for (const sent of recordings) sent.push(describeSent(job));
  const id = randomUUID();
  const intercept = (action: Action) => recordAction({ queue: job[origin].target.name, id }, action);
  const source = Object.assign(Object.create(noNode), { warn: warnOnce(), intercept });
  return new JobHandle(source, { MessageId: id });
}
