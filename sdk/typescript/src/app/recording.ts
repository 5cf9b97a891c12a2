import { randomUUID } from "node:crypto";
import { invalid } from "../errors.js";
import { JobHandle, type JobSource } from "../job-handle.js";
import type { Outgoing } from "../outgoing.js";
import type { Saved } from "../steps/step.js";
import { describeSent, type TestSend } from "../test-send.js";
import type { Declared } from "./declared.js";

/** The recorded sends in their order. */
export interface Recording extends Array<TestSend> {
  /** Returns the payloads of one job type or topic. */
  of<In, Out, Sent>(target: Declared<In, Out, Sent>): Saved<Sent>[];
}

/** @internal The recordings that run. */
export const recordings = new Set<TestSend[]>();

/** Runs a function, and returns what the Apps of this process send meanwhile. Nothing reaches a node or an outbox. */
export async function recording(run: () => unknown): Promise<Recording> {
  if (typeof run !== "function") throw invalid("recording takes a function, as in await recording(() => checkout()).");
  const sent: TestSend[] = [];
  recordings.add(sent);
  await (async () => run())().finally(() => recordings.delete(sent));
  const of = ({ name }: Declared) => sent.filter(({ queue }) => queue === name).map(({ data }) => data);
  return Object.defineProperty(sent, "of", { value: of }) as Recording;
}

const noNode: Pick<JobSource, "http"> = {
  get http(): never {
    throw invalid("A recorded job has only an ID. To run it, use bindApps(await startNode()) instead of recording.");
  },
};

/** @internal */
export function record<Out>(job: Outgoing): JobHandle<Out> {
  for (const sent of recordings) sent.push(describeSent(job));
  return new JobHandle(noNode as JobSource, { MessageId: randomUUID() });
}
