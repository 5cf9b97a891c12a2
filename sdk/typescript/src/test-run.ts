import { AsyncResource } from "node:async_hooks";
import { onAbort } from "./abort.js";
import type { AppJob } from "./app/declared.js";
import { checkNumber, checkOptions } from "./check.js";
import type { Compensated, WireCompensated } from "./compensated.js";
import { Attempt, type Channel, type Task } from "./engine/attempt.js";
import { BatchCall } from "./engine/batch-call.js";
import type { Ending, Pushed } from "./engine/protocol.js";
import { invalid } from "./errors.js";
import type { Job } from "./job.js";
import { toEntry, typesAttribute } from "./message.js";
import { type Middleware, wrap } from "./middleware.js";
import { functionOf } from "./module.js";
import type { Queue } from "./queue.js";
import { clusterLevel } from "./run-protocol.js";
import { invalidStep } from "./steps/run-end.js";
import type { Saved } from "./steps/step.js";
import { entriesOf, type StepEntry } from "./steps/step-entry.js";
import { unsavedValue } from "./steps/unsaved-value.js";
import type { TestSend } from "./test-send.js";
import { testId, World } from "./test-world.js";
import { Codec } from "./values/codec.js";
import { write } from "./values/types.js";
import { fatal } from "./verdict.js";
import { type Warn, warnOnce } from "./warnings.js";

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
  /** The value of `job.lastAttempt`. With it, a step that throws has failed for good. Default: false. */
  lastAttempt?: boolean | undefined;
  /** The errors of `job.failures`, oldest first. Default: none. */
  failures?: readonly string[] | undefined;
  /** The value of `job.id`, and so the base of `job.turnId`. Default: the same ID in each run. */
  id?: string | undefined;
  /** The value of `job.diedIn`. Default: none. */
  diedIn?: string | undefined;
  /** The value of `job.topic`. Default: none. */
  topic?: string | undefined;
  /** The value of `job.planned`. A string with an offset, such as "2027-01-06T09:00:00+09:00", is also `plannedLocal`. Default: none. */
  planned?: Date | string | undefined;
  /** The value of `job.compensates`, such as that of a compensation from another run. Default: none. */
  compensates?: Partial<Compensated> | undefined;
  /** The value of `job.attributes`. Default: none. */
  attributes?: Record<string, string> | undefined;
  /** The value of `job.group`. Default: none. */
  group?: string | undefined;
  /** The value of `job.key`. Default: none. */
  key?: string | undefined;
  /** The value of `job.set`. Default: none. */
  set?: string | undefined;
  /** For each name, the values that `job.waitFor` gets one after the other, or `timedOut`. Default: none, so it times out. */
  signals?: Record<string, readonly unknown[]> | undefined;
  /**
   * For the name of each call, the results of its children. An Error or `timedOut` fails its child: with a GiveUp,
   * the child has given up, and with another Error, it has used up its attempts. Default: none, so a call throws.
   */
  children?: Record<string, readonly unknown[]> | undefined;
  /** Stops the job at the wait or call with this name, once it has no signal left, or at "restart". Default: none. */
  stop?: { at: string; reason?: string | undefined } | undefined;
  /** Stops the job just before the step with this name. Default: none. */
  stopBefore?: string | undefined;
  /** `run` throws if the job restarts more often. Default: 100. */
  maxRestarts?: number | undefined;
}

/** What one attempt has done. */
export interface TestRun<Out = unknown> {
  /** "retry" becomes "dead" in a last attempt, unless the attempt does not count. */
  state: "done" | "retry" | "dead";
  /** A stop has ended the job. `state` is then "dead", whereas a cluster cancels the job. */
  stopped?: true;
  /** The job has sent its compensations. `state` is then "dead", whereas a cluster cancels the job. */
  rolledBack?: true;
  /** The jobs of onRollback that a rollback has sent. */
  compensations?: TestSend[];
  /** The jobs of onRollback that a dead or retrying job still holds. */
  heldCompensations?: TestSend[];
  /** As the producer of a kept job gets it. */
  result: Out | undefined;
  /** What the handler has thrown, or a GiveUp for an invalid payload, result or follow-up job, not_committed or commit_unknown. */
  error: unknown;
  /** What a RetryAfter has paused. */
  pause?: "queue" | "group";
  /** Each text of `job.progress`, also in replays. */
  progress: string[];
  /** The text of `job.output`, if there is any. As in production, a replay does not repeat it. */
  output?: string;
  /** The jobs of `job.send` with their options. A failed attempt has only those of saved steps and restarts. */
  followUps: TestSend[];
  /** How often the job has restarted, if at all. */
  restarts?: number;
  /** The entries of the job since its last restart. The time of a sleep or a timeout is when it would end. */
  steps: StepEntry[];
  /** The jobs that its calls have sent, with their options. */
  children: TestSend[];
}

const optionNames = [
  "id",
  "queue",
  "middleware",
  "signal",
  "attempt",
  "lastAttempt",
  "failures",
  "diedIn",
  "topic",
  "planned",
  "compensates",
  "attributes",
  "group",
  "key",
  "set",
];

/** Runs a job of an App like a handler, with its schemas, key, group and lifespan. A module runs in this process. */
export function run<In, Out, Sent>(
  job: AppJob<In, Out, Sent>,
  data: NoInfer<Sent>,
  options?: Omit<TestRunOptions, "queue">,
): Promise<TestRun<Out>>;
/**
 * Runs a handler once, without a node. Values are stored and read as in production.
 * It throws only if a send would reject the data, or an option does not fit. An error of the handler is in the field `error`.
 *
 * It skips waits, and runs the handler again from its first line after each step and wait. So an effect outside a step
 * happens several times. A step that throws ends the attempt.
 */
export function run<In, Returned, Out = Saved<Awaited<Returned>>, Sent = In>(
  handler: (job: Job<In, NoInfer<Sent>>) => Returned | PromiseLike<Returned>,
  data: NoInfer<Sent>,
  options?: TestRunOptions<In, Out, Sent, Returned>,
): Promise<TestRun<Out>>;
export async function run(first: unknown, data: unknown, given: TestRunOptions = {}): Promise<TestRun> {
  return await runJob(first, data, given);
}

/** Calls the handler of `app.batch` once, without a node, and returns an outcome for each payload. The options describe each job. */
export async function runBatch<In, Out, Sent>(
  job: AppJob<In, Out, Sent>,
  payloads: readonly NoInfer<Sent>[],
  options: Omit<TestRunOptions, "queue" | "id"> = {},
): Promise<TestRun<Out>[]> {
  if (!job?.batch || !Array.isArray(payloads)) throw invalid("runBatch takes a job from app.batch, and an array of payloads.");
  const call = new BatchCall(job.batch.handler, checkNumber("The count of payloads", payloads.length, 1, job.batch.plan.size));
  const runs = payloads.map((data, i) =>
    runJob(job, data, { ...options, id: testId(i + 1) }, (one) => call.join(i, one)).finally(() => call.leave(i)),
  );
  return (await Promise.all(runs)) as TestRun<Out>[];
}

async function runJob(first: unknown, data: unknown, given: TestRunOptions, join?: Task["handler"]): Promise<TestRun> {
  const declared = typeof first === "object" && Object(first).kind === "job" ? (first as AppJob) : undefined;
  const handler = declared ? await functionOf(declared.requireHandler()) : first;
  if (typeof handler !== "function")
    throw invalid("The first argument of run must be the function that runs a job. It can also be a job from app.job.");
  checkOptions(given, [...optionNames, "signals", "children", "stop", "stopBefore", "maxRestarts"]);
  const options: TestRunOptions = (declared?.optionsFor(data, { ifExists: "ignore", ...given }) as TestRunOptions) ?? given;
  const plain = { queue: "test", payload: new Codec("payload", false), result: new Codec("result", false) };
  const { queue, payload, result } = (declared ?? options.queue)?.parts ?? plain;
  const { attributes, group, key, set } = options;
  const { MessageBody, MessageAttributes } = await toEntry(payload, data, { attributes, group, key, set });
  const wrapped = join ?? wrap(handler as (job: Job) => unknown, declared?.batch ? undefined : options.middleware);
  const app = declared?.parts.app;
  const task = { queue, payload, result, app, handler: wrapped, context: new AsyncResource("fastqueue.work") };
  const world = new World(options);
  const warn = warnOnce(options.queue?.parts.connection?.logger, queue);
  const message = messageOf(MessageBody, { ...options, attributes: MessageAttributes });
  const written: Written = { progress: [] };
  const attempt = () => replay(task, message, world, warn, options.signal, written);
  const { ending, error } = await (declared?.owner.lifespan.during(attempt) ?? attempt());
  const { followUps, restarts, sent: children } = world;
  const steps = entriesOf(world.entries);
  const done = {
    error,
    ...written,
    steps,
    children,
    followUps,
    ...(restarts > 0 && { restarts }),
    ...(world.pause && { pause: world.pause }),
  };
  if (ending?.action === "ReturnMessage" || world.rollback.canRollBack) {
    return {
      result: undefined,
      ...done,
      ...failureOf(ending, error, world, { Queue: queue, MessageId: message.MessageId }, options.lastAttempt),
    };
  }
  const text = ending?.fields.Result;
  world.send(ending?.fields.Send);
  const value = unsavedValue(queue, text, "job") ?? (await (text ? result.decode(text) : result.decodeMissing()));
  return { state: "done", result: value, ...done };
}

/** Returns what the cluster makes of a job that is not done. */
function failureOf(
  ending: Ending | undefined,
  error: unknown,
  world: World,
  job: Pick<WireCompensated, "Queue" | "MessageId">,
  isLast = false,
): Pick<TestRun, "state"> & Partial<TestRun<never>> {
  const { held, canRollBack, isCommitting } = world.rollback;
  const fields = ending?.action === "ReturnMessage" ? ending.fields : undefined;
  const stop = fields?.Stopped || world.mustRollBack ? { stopped: true as const } : undefined;
  if (canRollBack && (stop || (fields?.RollBack && !fields.Technical))) {
    const [Reason = ""] = stop ? [world.stopReason] : (fields?.Error ?? "").split("\n", 1);
    return { state: "dead", ...stop, rolledBack: true, compensations: world.rollback.send({ ...job, Reason }) };
  }
  if (stop) return { state: "dead", ...stop };
  const kept = held.size > 0 && { heldCompensations: [...held.values()] };
  if (!fields || fields.Restart) {
    return { state: "dead", ...kept, error: fatal("not_committed: The job holds compensations. Give a step or call the option commit.") };
  }
  if (!fields.Dead && !(isLast && fields.Error)) return { state: "retry", ...kept };
  return { state: "dead", ...kept, error: isCommitting ? fatal(`commit_unknown: ${fields.Error}`) : error };
}

type Written = Pick<TestRun, "progress" | "output">;
type Replayed = Pick<TestRun, "error"> & { ending: Ending | undefined };

/** The save of the last running step ends its run like a stop of the worker, and the next run finds the entries. */
async function replay(
  task: Task,
  message: Pushed,
  world: World,
  warn: Warn,
  signal: AbortSignal | undefined,
  written: Written,
): Promise<Replayed> {
  for (;;) {
    let saves = 0;
    const channel: Channel = (call) => {
      if (call.type === "progress") written.progress.push(call.text);
      if (call.type === "output") written.output = (written.output ?? "") + call.output.Text;
      if (call.type === "log") warn(call.text, call.once);
      if (call.type === "pauseDeliveries" && world.pause !== "queue") world.pause = call.pause.Scope;
      if (call.type === "isStopping") return world.stopsBefore(call.step);
      if (call.type !== "save") return undefined;
      const unsaved = world.save(call.fields);
      if (unsaved || "Try" in call.fields) return unsaved;
      return ++saves === attempt.flow?.begun && !attempt.flow.isClosing ? "stopping" : undefined;
    };
    const Steps = world.entries.map((entry) => ({ ...entry }));
    const attempt: Attempt = new Attempt(task, { ...message, Steps, Restarts: world.restarts, Tries: [...world.tries.values()] }, channel);
    const ignoreAbort = signal && onAbort(signal, () => attempt.tell("lease_lost"));
    if (signal?.aborted) attempt.tell("lease_lost");
    const ending = await attempt.run();
    ignoreAbort?.();
    const end = await attempt.flow?.outcome();
    if (!end || "error" in end) return { ending, error: attempt.thrown };
    const { Restart, Stopped } = end.fields;
    if (Stopped || world.mustRollBack || (Restart && world.rollback.canRollBack)) return { ending, error: undefined };
    if (Restart && message.SystemAttributes.DeadLetterQueueSource) {
      const error = invalidStep("A dead letter cannot restart.");
      return { ending: { action: "ReturnMessage", fields: { Dead: true } }, error };
    }
    if (Restart && world.restart(Restart)) {
      const Attributes = { ...message.Attributes, [typesAttribute]: Restart.Meta ?? "" };
      message = { ...message, Body: Restart.MessageBody, Attributes, Failures: [], Uncounted: false };
    }
    const fields = await world.endWait(end.fields);
    if (fields) return { ending: { action: "ReturnMessage", fields }, error: fields.Error && fatal(fields.Error) };
    message.SystemAttributes.ApproximateReceiveCount = "1";
  }
}

function messageOf(Body: string, options: Omit<TestRunOptions, "queue">): Pushed {
  const { failures = [], attempt = failures.length + 1 } = options;
  const now = new Date();
  return {
    MessageId: options.id ?? testId(1),
    ReceiptHandle: "",
    Body,
    Attributes: options.attributes,
    Topic: options.topic,
    Planned: options.planned === undefined ? undefined : plannedText(options.planned),
    Compensates: options.compensates && toWire(options.compensates),
    Confirm: options.lastAttempt,
    MaxAttempts: options.lastAttempt ? 1 : 0,
    Level: clusterLevel,
    Uncounted: attempt > 1,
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

function plannedText(planned: Date | string): string {
  const text = String(planned instanceof Date ? planned.toJSON() : planned).replace(".000Z", "Z");
  if (/^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/.test(text) && !Number.isNaN(Date.parse(text))) return text;
  throw invalid('planned must be a valid Date, or a string with an offset, such as "2027-01-06T09:00:00+09:00".');
}

function toWire(given: Partial<Compensated>): WireCompensated {
  const { queue = "test", jobId = testId(1), step = "", reason = "", value, hasValue = value !== undefined, values } = given;
  const { text = "", types: Meta } = write(value, true);
  const Value = hasValue ? text : undefined;
  return {
    Queue: queue,
    MessageId: jobId,
    Step: step,
    Reason: reason,
    Value,
    Meta,
    Values: values?.map((one) => JSON.stringify(one) ?? null),
  };
}
