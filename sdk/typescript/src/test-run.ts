import { AsyncResource } from "node:async_hooks";
import { onAbort } from "./abort.js";
import { Attempt, type FollowUp, origin } from "./attempt.js";
import { checkOptions } from "./check.js";
import { Codec } from "./codec.js";
import { invalid } from "./errors.js";
import type { Job } from "./job.js";
import { type SendOptions, toEntry } from "./message.js";
import { type Middleware, wrap } from "./middleware.js";
import type { Pushed } from "./protocol.js";
import type { Queue } from "./queue.js";

/** Describes the job that `run` gives to the handler. */
export interface TestRunOptions<In = unknown, Out = unknown, Sent = In, Returned = Out> {
  /** Gives its name, its schemas and its option text. It gets no request. Default: a queue "test" with JSON. */
  queue?: Queue<In, Out, Sent, Returned> | undefined;
  /** Wraps the handler, as in a worker. Default: none. */
  middleware?: Middleware | undefined;
  /** Aborts `job.signal`, like a cancel. Default: none. */
  signal?: AbortSignal | undefined;
  /** The number of the attempt. Default: one more than there are failures. */
  attempt?: number | undefined;
  /** The value of `job.lastAttempt`. Default: false. */
  lastAttempt?: boolean | undefined;
  /** The errors of `job.failures`, oldest first. Default: none. */
  failures?: readonly string[] | undefined;
  /** The value of `job.diedIn`. Default: none. */
  diedIn?: string | undefined;
  /** The value of `job.attributes`. Default: none. */
  attributes?: Record<string, string> | undefined;
  /** The value of `job.group`. Default: none. */
  group?: string | undefined;
  /** The value of `job.key`. Default: none. */
  key?: string | undefined;
  /** The value of `job.set`. Default: none. */
  set?: string | undefined;
}

/** What one attempt has done. */
export interface TestRun<Out = unknown> {
  /** "retry" becomes "dead" in a last attempt, unless the attempt does not count. */
  state: "done" | "retry" | "dead";
  /** As the producer of a kept job gets it. */
  result: Out | undefined;
  /** What the handler has thrown, or a GiveUp for an invalid payload, result or follow-up job. */
  error: unknown;
  /** Each text of `job.progress`. */
  progress: string[];
  /** The jobs of `job.send` with their options. A failed attempt has none. */
  followUps: ({ queue: string; data: unknown } & SendOptions)[];
}

const optionNames = ["queue", "middleware", "signal", "attempt", "lastAttempt", "failures", "diedIn", "attributes", "group", "key", "set"];

/**
 * Runs a handler once, without a node. Values pass through JSON, as in production.
 * It throws only if a send would reject the data. An error of the handler is in the field `error`.
 */
export async function run<In, Returned, Out = Awaited<Returned>, Sent = In>(
  handler: (job: Job<In>) => Returned | PromiseLike<Returned>,
  data: NoInfer<Sent>,
  options: TestRunOptions<In, Out, Sent, Returned> = {},
): Promise<TestRun<Out>> {
  if (typeof handler !== "function") throw invalid("The first argument of run must be the function that runs a job.");
  checkOptions(options, optionNames);
  const plain = { queue: "test", payload: new Codec("payload", false), result: new Codec("result", false) };
  const { queue, payload, result } = options.queue?.parts ?? plain;
  const { attributes, group, key, set, signal } = options;
  const { MessageBody } = await toEntry(payload, data, { attributes, group, key, set });
  const wrapped = wrap(handler as (job: Job) => unknown, options.middleware);
  const task = { queue, payload, result, handler: wrapped, context: new AsyncResource("fastqueue.work") };
  const progress: string[] = [];
  const attempt = new Attempt(task, messageOf(MessageBody, options), (call) => call.type === "progress" && progress.push(call.text));
  const ignoreAbort = signal && onAbort(signal, () => attempt.tell("lease_lost"));
  if (signal?.aborted) attempt.tell("lease_lost");
  const ending = await attempt.run();
  ignoreAbort?.();
  if (ending?.action === "ReturnMessage") {
    const isDead = ending.fields.Dead || (options.lastAttempt && ending.fields.Error);
    return { state: isDead ? "dead" : "retry", result: undefined, error: attempt.thrown, progress, followUps: [] };
  }
  const text = ending?.fields.Result;
  const followUps = ((ending?.fields.Send ?? []) as FollowUp[]).map(({ Queue, MessageBody, [origin]: { codec, options } }) => {
    return { queue: Queue, data: codec.withoutSchema().decode(MessageBody), ...options };
  });
  const value = await (text ? result.decode(text) : result.decodeMissing());
  return { state: "done", result: value as Out, error: undefined, progress, followUps };
}

function messageOf(Body: string, options: Omit<TestRunOptions, "queue">): Pushed {
  const { failures = [], attempt = failures.length + 1 } = options;
  const now = new Date();
  return {
    MessageId: "00000000-0000-0000-0000-000000000001",
    ReceiptHandle: "",
    Body,
    Attributes: options.attributes,
    Confirm: options.lastAttempt,
    Failures: failures.map((text) => ({ Error: text, Worker: "test", Received: now.toISOString(), Failed: now.toISOString() })),
    SystemAttributes: {
      ApproximateReceiveCount: String(attempt),
      SentTimestamp: String(now.getTime()),
      KeepSeconds: "1",
      MessageGroupId: options.group,
      MessageDeduplicationId: options.key,
      Set: options.set,
      DeadLetterQueueSource: options.diedIn,
    },
  };
}
