// How an attempt of an App's job differs from others, in a worker, a child process and a test.

import { quoteChangedNumbers } from "../values/json.js";
import type { BatchHandler } from "./batch-call.js";
import type { Pushed } from "./protocol.js";

/** With these, a wrong payload fails only the attempt, and an unneeded result may be dropped. */
export interface AppRules {
  /** A delivery does not say this, so it takes a request. */
  hasParent(id: string): Promise<boolean>;
  /** With it, the handler of the task runs a batch of one. */
  batchHandler?: BatchHandler | undefined;
  /** Sees each delivery before its run, in the process of the worker. */
  checkKey?(message: Pushed): void;
}

/** Returns the body of a job. That of a notice of onDead becomes the JSON of a Dead. */
export function bodyOf({ Body, Attributes }: Pushed): string {
  if (!Attributes?.["fastqueue.dead.id"]) return Body;
  const [id, queue, error] = ["id", "queue", "error"].map((name) => {
    const value = Attributes[`fastqueue.dead.${name}`] ?? "";
    return typeof value === "string" ? value : value.StringValue;
  });
  try {
    const stored = JSON.parse(Body);
    if (stored?.id === id && stored.queue === queue) return Body; // job.restart has stored a Dead
  } catch {
    return JSON.stringify({ payload: Body, id, queue, error });
  }
  // A number that JavaScript would round may have killed the job, and must not kill its notice, too.
  return `{"payload":${quoteChangedNumbers(Body)},${JSON.stringify({ id, queue, error }).slice(1)}`;
}
