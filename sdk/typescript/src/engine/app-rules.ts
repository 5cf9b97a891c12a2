// How an attempt of an App's job differs from others, in a worker, a child process and a test.

import { typesAttribute } from "../message.js";
import { quoteChangedNumbers } from "../values/json.js";
import { restore, type Stored, write } from "../values/types.js";
import type { BatchHandler } from "./batch-call.js";
import type { Pushed, ReturnFields } from "./protocol.js";

/** With these, a wrong payload fails only the attempt. */
export interface AppRules {
  /** With it, the handler of the task runs a batch of one. */
  batchHandler?: BatchHandler | undefined;
  /** Only a job type with a key has it. It returns the fields with which the cluster applies that key to a job. */
  claim?: ((data: unknown) => ReturnFields) | undefined;
}

/** Reports whether a job lacks its declared key. Jobs of schedules, tests and replays have no sender. */
export function needsClaim(app: AppRules | undefined, { SystemAttributes: system, Level }: Pushed): boolean {
  return Boolean(app?.claim && !system.MessageDeduplicationId && system.SenderId && !system.Claimed && Level);
}

function attributeOf({ Attributes }: Pushed, name: string): string | undefined {
  const value = Attributes?.[name];
  return typeof value === "object" ? value.StringValue : value;
}

/** Returns the payload of a job. In an App, that of a notice of onDead becomes a Dead. */
export function payloadOf(message: Pushed, isOfApp: boolean): Stored {
  const stored = { text: message.Body, types: attributeOf(message, typesAttribute) };
  if (!isOfApp || !attributeOf(message, "fastqueue.dead.id")) return stored;
  const [id, queue, error] = ["id", "queue", "error"].map((name) => attributeOf(message, `fastqueue.dead.${name}`) ?? "");
  try {
    const json = JSON.parse(stored.text);
    if (json?.id === id && json.queue === queue) return stored; // job.restart has stored a Dead
  } catch {
    return write({ payload: stored.text, id, queue, error });
  }
  const payload = restore(stored);
  if (payload !== undefined) return write({ payload, id, queue, error });
  // A number that JavaScript would round may have killed the job, and must not kill its notice, too.
  return { text: `{"payload":${quoteChangedNumbers(stored.text)},${JSON.stringify({ id, queue, error }).slice(1)}` };
}
