// The jobs that a job sends with a step or the end of its run: follow-up jobs and children.

import { checkName } from "./check.js";
import { invalid } from "./errors.js";
import { type Entry, maxMessageBytes, type SendOptions, sizeOf, toEntry } from "./message.js";
import type { Trace } from "./trace.js";
import { Codec } from "./values/codec.js";

export const maxOutgoing = 500;
/** Covers the type names that a node counts for the attributes of each job. */
const spareBytes = 128;

/** Only testing.run reads this field, which no message or frame contains. */
export const origin = Symbol("origin");

export type Outgoing = Entry & { [origin]: { target: Destination; options: SendOptions } };

export type FollowUp = Outgoing & { Queue: string };

/** A Queue, or what stands for one that is given by name. */
export interface Destination {
  name: string;
  payload: Codec;
  result: Codec;
  /** Only the declarations of an App have a kind. */
  kind?: string;
  /** A job of an App adds its declared key and group. */
  optionsFor?(data: unknown, given: SendOptions, isChild: boolean): SendOptions;
}

export function destinationOf(queue: string | { name: string }, own: Pick<Codec, "withoutSchema">): Destination {
  if (Object(queue).optionsFor) return queue as Destination;
  const { name, payload = own.withoutSchema(), result }: Partial<Destination> = typeof queue === "string" ? { name: queue } : Object(queue);
  return { name: checkName("The name of a queue", name as string), payload, result: result ?? new Codec("result", payload.isText) };
}

export async function toOutgoing(target: Destination, data: unknown, given: SendOptions, isChild = false): Promise<Outgoing> {
  const options = target.optionsFor?.(data, given, isChild) ?? given;
  return { ...(await toEntry(target.payload, data, options)), [origin]: { target, options } };
}

/** The payload of a restart shares the limit of its follow-up jobs. */
export async function collectFollowUps(
  pending: Promise<FollowUp>[] | undefined,
  trace: Trace | undefined,
  payloadBytes = 0,
): Promise<FollowUp[] | undefined> {
  if (!pending?.length) return undefined;
  const what = payloadBytes > 0 ? "new payload and the follow-up jobs" : "follow-up jobs";
  return fitTogether(what, await Promise.all(pending), trace, payloadBytes);
}

/** Checks the size of all jobs together, and adds the trace context if it fits. */
export function fitTogether<Job extends Entry>(what: string, jobs: Job[], trace: Trace | undefined, otherBytes = 0): Job[] {
  const size = otherBytes + totalSize(jobs);
  if (size > maxMessageBytes) {
    const advice = "Store large payloads elsewhere, and send their addresses.";
    throw invalid(`The ${what} have ${size} bytes, and the limit is ${maxMessageBytes}. ${advice}`, "message_too_long");
  }
  if (!trace) return jobs;
  const traced = jobs.map((job) => ({ ...job }));
  for (const job of traced) trace.inject(job);
  return otherBytes + totalSize(traced) + spareBytes * traced.length > maxMessageBytes ? jobs : traced;
}

function totalSize(jobs: Entry[]): number {
  return jobs.reduce((sum, job) => sum + sizeOf(job), 0);
}
