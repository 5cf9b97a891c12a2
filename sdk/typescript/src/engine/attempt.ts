import { AsyncResource } from "node:async_hooks";
import { performance } from "../clock.js";
import { type Compensated, compensatedOf } from "../compensated.js";
import { FastQueueError, hasCode, InvalidError, invalid } from "../errors.js";
import { GiveUp, type Job, type JobFailure, RetryAfter } from "../job.js";
import { withLogFields } from "../log-fields.js";
import { type SendOptions, typesAttribute } from "../message.js";
import { collectFollowUps, type Destination, destinationOf, type FollowUp, maxOutgoing, toOutgoing } from "../outgoing.js";
import { findErrors, reasonOf } from "../reason.js";
import { noteFollowUp, type SetCounts } from "../set-members.js";
import { decodeOrKeep } from "../steps/call-results.js";
import { isSend, unreadSignals } from "../steps/entries.js";
import { Flow, type Observer } from "../steps/flow.js";
import { type End, technicalMark } from "../steps/run-end.js";
import { failuresIn, isStop } from "../steps/step-errors.js";
import { markerOf, unencodableReason } from "../steps/unsaved-value.js";
import { Trace } from "../trace.js";
import type { Codec } from "../values/codec.js";
import { describeLazy } from "../values/lazy.js";
import type { Stored } from "../values/types.js";
import { asksForPause, fatal, isUsersGiveUp, verdictOf } from "../verdict.js";
import { type AppRules, needsClaim, payloadOf } from "./app-rules.js";
import { OutputWriter } from "./output.js";
import { cutProgress, progressText } from "./progress.js";
import { type Call, type Cause, type Ending, leaseLost, type Pushed, type ReturnFields } from "./protocol.js";

const maxResultBytes = 256 << 10;

const explanations: Record<Cause, string> = {
  lease_lost: leaseLost.detail,
  time_limit: "The job has reached its time limit.",
  worker_stopping: "The worker is stopping, and the drain time is over.",
  job_stopped: "The job was stopped or replaced.",
};

/** What a worker does with the jobs of a queue. */
export interface Task {
  queue: string;
  payload: Pick<Codec, "decode" | "encode" | "withoutSchema" | "hasSchema">;
  result: Pick<Codec, "encode" | "hasSchema" | "isText">;
  /** In a child process, the worker applies the schema of the result. */
  isCheckedByWorker?: boolean;
  app?: AppRules | undefined;
  observer?: Observer;
  handler: (job: Job) => unknown;
  /** The values of each AsyncLocalStorage at the call of work. */
  context: AsyncResource;
}

/** The only way from a job to its worker, whether that is in the same thread, the parent process or a test. */
export type Channel = (call: Call) => unknown;

/** An attempt in this thread or in a child process. */
export type Running = Pick<Attempt, "hasReturned" | "tell" | "run"> & {
  /** Kills the child process if this step still runs. */
  killStep?(step: string): Promise<void>;
};

type Return = Ending & { action: "ReturnMessage" };

const copyContext = () => new AsyncResource("fastqueue.job");

/** Runs a handler once, and decides what happens to the message. Most fields are computed on demand, because most jobs read few. */
export class Attempt implements Job {
  readonly id: string;
  readonly queue: string;
  data: unknown;
  readonly #task: Task;
  readonly #message: Pushed;
  readonly #channel: Channel;
  /** A copy, so that enterWith does not reach the next job. */
  readonly #context: AsyncResource;
  #attributes: Record<string, string> | undefined;
  #controller: AbortController | undefined;
  #told: FastQueueError | undefined;
  #thrown: unknown;
  #followUps: Promise<FollowUp>[] | undefined;
  #trace: Trace | undefined;
  #flow: Flow | undefined;
  #hasReturned = false;
  #hasThrown = false;
  #runBegan = 0;
  #sentPauses: Set<RetryAfter> | undefined;
  #progress: string | undefined;
  #output: OutputWriter | undefined;
  #hasEnded = false;

  constructor(task: Task, message: Pushed, channel: Channel) {
    this.id = message.MessageId;
    this.queue = task.queue;
    this.#task = task;
    this.#message = message;
    this.#channel = channel;
    this.#context = task.context.runInAsyncScope(copyContext);
  }

  get attributes(): Record<string, string> {
    this.#attributes ??= Object.fromEntries(
      Object.entries(this.#message.Attributes ?? {})
        .filter(([name]) => name !== typesAttribute)
        .map(([name, value]) => [name, typeof value === "string" ? value : (value.StringValue ?? value.BinaryValue ?? "")]),
    );
    return this.#attributes;
  }

  get turnId(): string {
    const { Restarts } = this.#message;
    return Restarts ? `${this.id}-${Restarts}` : this.id;
  }

  get attempt(): number {
    return this.#flow?.hasSaved ? 1 : Number(this.#message.SystemAttributes.ApproximateReceiveCount);
  }

  get lastAttempt(): boolean {
    return this.#flow?.hasSaved ? this.#message.MaxAttempts === 1 : this.#message.Confirm === true;
  }

  get failures(): JobFailure[] {
    return (this.#message.Failures ?? []).map((one) => {
      return { error: one.Error ?? "", worker: one.Worker ?? "", received: new Date(one.Received), failed: new Date(one.Failed) };
    });
  }

  get diedIn(): string | undefined {
    return this.#message.SystemAttributes.DeadLetterQueueSource;
  }

  get topic(): string | undefined {
    return this.#message.Topic;
  }

  get compensates(): Compensated | undefined {
    const { Compensates } = this.#message;
    return Compensates && compensatedOf(Compensates, decodeOrKeep);
  }

  get group(): string | undefined {
    return this.#message.SystemAttributes.MessageGroupId;
  }

  get key(): string | undefined {
    return this.#message.SystemAttributes.MessageDeduplicationId;
  }

  get set(): string | undefined {
    return this.#message.SystemAttributes.Set;
  }

  get setCounts(): SetCounts | undefined {
    const counts = this.attributes["fastqueue.set"];
    return counts === undefined ? undefined : JSON.parse(counts);
  }

  get sent(): Date {
    return new Date(Number(this.#message.SystemAttributes.SentTimestamp));
  }

  get planned(): Date | undefined {
    return this.plannedLocal ? new Date(this.plannedLocal) : undefined;
  }

  get plannedLocal(): string | undefined {
    return this.#message.Planned;
  }

  get signal(): AbortSignal {
    const ofStep = this.#flow?.currentStep?.timeout?.signal;
    if (ofStep) return ofStep;
    this.#controller ??= new AbortController();
    if (this.#told) this.#controller.abort(this.#told);
    return this.#controller.signal;
  }

  // The methods work after destructuring. As fields, they would make structuredClone(job) fail.
  get progress(): Job["progress"] {
    return this.#report.bind(this);
  }

  set progress(value) {
    Object.defineProperty(this, "progress", { value, writable: true, configurable: true });
  }

  get output(): Job["output"] {
    return this.#writeOutput.bind(this);
  }

  set output(value) {
    Object.defineProperty(this, "output", { value, writable: true, configurable: true });
  }

  get send(): Job["send"] {
    return this.#addFollowUp.bind(this);
  }

  set send(value) {
    Object.defineProperty(this, "send", { value, writable: true, configurable: true });
  }

  get step(): Job["step"] {
    return this.#steps().step as Job["step"];
  }

  get wait(): Job["wait"] {
    return this.#steps().wait;
  }

  get waitFor(): Job["waitFor"] {
    return this.#steps().waitFor as Job["waitFor"];
  }

  get waitAny(): Job["waitAny"] {
    return this.#steps().waitAny as Job["waitAny"];
  }

  get restart(): Job["restart"] {
    return this.#steps().restart;
  }

  get call(): Job["call"] {
    return this.#steps().call as Job["call"];
  }

  get callMany(): Job["callMany"] {
    return this.#steps().callMany as Job["callMany"];
  }

  get has(): Job["has"] {
    return this.#steps().has;
  }

  /** Drops all but the first follow-up jobs, and returns how many remain. */
  keepFollowUps(most: number): number {
    this.#followUps = most > 0 ? this.#followUps?.slice(0, most) : undefined;
    return this.#followUps?.length ?? 0;
  }

  /** Undefined until the handler uses steps. */
  get flow(): Flow | undefined {
    return this.#flow;
  }

  #steps(): Flow {
    this.#flow ??= new Flow({
      job: this,
      isInBatch: Boolean(this.#task.app?.batchHandler),
      runBegan: this.#runBegan,
      observer: this.#task.observer,
      message: this.#message,
      payload: this.#task.payload,
      trace: this.#trace,
      channel: (call) => {
        if (call.type === "save") this.#output?.flush();
        return this.#channel(call);
      },
      followUps: () => this.#followUps,
      told: () => this.#told,
      hasThrown: () => this.#hasThrown,
      decide: (end) => this.#channel({ type: "decided", ending: { action: "ReturnMessage", fields: this.#fieldsOf(end) } }),
    });
    return this.#flow;
  }

  #report(text: string): void {
    this.#progress = progressText(text);
    this.#channel({ type: "progress", text: this.#progress });
  }

  #writeOutput(text: string): void {
    if (this.#hasEnded || !this.#message.Level || this.#flow?.isMuted) return;
    this.#output ??= new OutputWriter((output) => this.#channel({ type: "output", output }));
    this.#output.write(progressText(text));
  }

  #addFollowUp(queue: string | { name: string }, data: unknown, options: SendOptions = {}): void {
    const step = this.#flow?.currentStep;
    if (!step && this.#hasReturned) throw invalid("job.send works only until the handler returns. Await the code that calls it.");
    const followUps = step?.followUps ?? this.#followUps ?? [];
    let target: Destination;
    try {
      if (followUps.length === maxOutgoing) {
        throw invalid(`A ${step ? "step" : "job"} can have ${maxOutgoing} follow-up jobs. Use queue.sendMany for more.`);
      }
      target = destinationOf(queue, this.#task.payload);
    } catch (error) {
      throw Object.assign(error as Error, { cause: final(error) });
    }
    const set = typeof options?.set === "object" ? options.set?.name : options?.set;
    if (set && set !== this.set) noteFollowUp(step ?? this, set);
    const followUp = toOutgoing(target, data, options).then((entry) => ({ ...entry, Queue: target.name }));
    followUp.catch(() => {}); // its error fails the attempt when the step or the handler has returned
    followUps.push(followUp);
    if (!step) this.#followUps = followUps;
  }

  get hasReturned(): boolean {
    return this.#hasReturned;
  }

  get thrown(): unknown {
    return this.#thrown;
  }

  /** Aborts the signal. The first cause counts. */
  tell(cause: Cause): void {
    this.#told ??= new FastQueueError({ code: cause, detail: explanations[cause] });
    this.#context.runInAsyncScope(() => this.#controller?.abort(this.#told));
    this.#flow?.endHold();
  }

  /** Sends each pause in an error once, whatever then becomes of the error. */
  sendPauses(thrown: unknown): void {
    for (const error of findErrors(thrown, asksForPause)) {
      if (error.seconds === 0 || this.#sentPauses?.has(error)) continue;
      this.#sentPauses = (this.#sentPauses ?? new Set()).add(error);
      this.#channel({ type: "pauseDeliveries", pause: { Scope: error.pause, Seconds: error.seconds } });
    }
  }

  /** Gets an error that middleware has caught. A failure of the last attempt gets no retry anyway. */
  async checkSwallowed(thrown: unknown): Promise<void> {
    const verdict = verdictOf(thrown);
    if (!(verdict instanceof RetryAfter) || (verdict.reason && this.lastAttempt)) return;
    this.#flow?.endHoldWith(thrown);
    if (await this.#flow?.outcome()) return; // the retry of a step holds
    const detail = "Middleware has caught a RetryAfter, so the job has not done its work. Throw the error again.";
    throw new FastQueueError({ code: "swallowed_retry", detail });
  }

  /** Never rejects. It returns undefined for a success with nothing to store. */
  run(): Promise<Ending | undefined> {
    return this.#context.runInAsyncScope(() => withLogFields(this, () => this.#run()));
  }

  async #run(): Promise<Ending | undefined> {
    const { payload, handler, app } = this.#task;
    let trace: Trace | undefined;
    let hasBegun = false;
    try {
      trace = this.#trace = Trace.ofJob(this);
      try {
        const { text, types } = payloadOf(this.#message, app !== undefined);
        const data = payload.decode(text, types);
        this.data = data instanceof Promise ? await data : data;
      } catch (error) {
        throw app ? retriable(error) : final(error);
      }
      if (app?.claim && needsClaim(app, this.#message)) return { action: "ReturnMessage", fields: app.claim(this.data) };
      hasBegun = true;
      this.#runBegan = performance.now();
      if (this.#message.Steps?.length) this.#steps(); // the handler may have lost all its steps
      const value = await (trace ? trace.run(() => handler(this)) : handler(this));
      if (value instanceof GiveUp || value instanceof RetryAfter) throw value; // returned instead of thrown
      this.#hasReturned = true;
      if (this.#flow && (await this.#flow.close())) return await this.#endSteps(this.#flow, undefined);
      const lazy = describeLazy(value);
      if (lazy) throw fatal(`not_executed: ${lazy}`);
      const hasResult = (value !== undefined || this.#task.result.hasSchema) && this.#message.SystemAttributes.KeepSeconds !== undefined;
      const unread = this.#message.Steps && unreadSignals(this.#message.Steps);
      if (!hasResult && !this.#followUps && !unread?.UnreadSignals) return undefined;
      const result = hasResult ? await this.#encodeResult(value) : undefined;
      const Send = await this.#encodeFollowUps();
      const ending: Ending = { action: "DeleteMessage", fields: { Result: result?.text, Send, ...unread } };
      if (!result || !this.#task.isCheckedByWorker) return ending;
      return (await this.#channel({ type: "checkResult", ending, types: result.types, isMissing: value === undefined })) as Ending;
    } catch (thrown) {
      this.sendPauses(thrown);
      const hasGivenUp = hasBegun && !this.#hasReturned && isUsersGiveUp(thrown);
      this.#hasThrown = true;
      this.#hasReturned = true;
      if (!this.#flow) return this.#fail(thrown, hasGivenUp);
      this.#flow.endHoldWith(thrown);
      await this.#flow.sendCleanUp(thrown);
      return await this.#endSteps(this.#flow, thrown, hasGivenUp);
    } finally {
      this.#hasEnded = true;
      this.#output?.flush();
      trace?.end();
    }
  }

  /** What the steps have decided comes before the handler's error. */
  async #endSteps(flow: Flow, thrown: unknown, hasGivenUp = false): Promise<Return> {
    const end = await flow.outcome();
    if (end) return this.#return(end);
    const failures = failuresIn(thrown);
    const failed = failures.find((failure) => !isStop(failure))?.step;
    if (failures.length > 0 && failed === undefined && flow.isStopped) {
      this.#thrown = thrown;
      return { action: "ReturnMessage", fields: { Stopped: true } };
    }
    if (failed === undefined || !flow.has(failed)) return this.#fail(thrown, hasGivenUp);
    const { Error: reason = reasonOf(thrown) } = this.#return({ error: thrown }).fields;
    const death = { Error: reason, Dead: true, FailedStep: flow.siblings.firstFailure(failed) };
    const isDecision = hasGivenUp || failures.some((failure) => !isStop(failure) && flow.isDecided(failure));
    const mark = technicalMark(isDecision);
    return { action: "ReturnMessage", fields: { ...death, ...mark, ...this.#rollBack(), ...this.#unreadSends() } };
  }

  #fail(error: unknown, hasGivenUp: boolean): Return {
    return this.#return({ error, blame: hasGivenUp ? this.#rollBack() : {}, isDecision: hasGivenUp });
  }

  #rollBack(): ReturnFields {
    return this.#steps().rollback.targets.size > 0 ? { RollBack: true } : {};
  }

  /** Lets a delete of the dead job report or keep the sends that the job has not read. */
  #unreadSends(): ReturnFields {
    const { Steps } = this.#message;
    return Steps?.some(isSend) ? unreadSignals(Steps) : {};
  }

  #return(end: End): Return {
    const fields = this.#fieldsOf(end);
    if ("fields" in end) return { action: "ReturnMessage", fields };
    this.#thrown = end.error;
    if (fields.Error) this.#trace?.fail(end.error);
    return { action: "ReturnMessage", fields, isUnexpected: !(this.#told || verdictOf(end.error)) };
  }

  #fieldsOf(end: End): ReturnFields {
    if ("fields" in end) return this.#withProgress(end.fields);
    const fields = { ...this.#returnFields(verdictOf(end.error) ?? end.error), ...end.blame };
    if (fields.Error) Object.assign(fields, this.#unreadSends());
    if (fields.Dead) Object.assign(fields, technicalMark(end.isDecision));
    return fields.Error && end.step ? { ...fields, Error: reasonOf(`${end.step}: ${fields.Error}`) } : fields;
  }

  /** A wait carries the latest progress, because no renewal may have sent it yet. */
  #withProgress(fields: ReturnFields): ReturnFields {
    if (!fields.Wait || this.#progress === undefined) return fields;
    return { ...fields, Wait: { ...fields.Wait, Progress: cutProgress(this.#progress) } };
  }

  async #encodeResult(value: unknown): Promise<Stored> {
    try {
      const stored = await this.#task.result.encode(value);
      const size = Buffer.byteLength(stored.text);
      if (size <= maxResultBytes) return stored;
      throw invalid(`result too large: it has ${size} bytes, and the limit is ${maxResultBytes}. Store it elsewhere.`, "invalid_result");
    } catch (error) {
      const reason = hasCode(error, "invalid_result") && unencodableReason(error);
      if (!reason || this.#task.result.hasSchema || this.#task.result.isText) throw final(error);
      return { text: markerOf(reason) };
    }
  }

  async #encodeFollowUps(): Promise<FollowUp[] | undefined> {
    if (!this.#followUps) return undefined;
    try {
      return await collectFollowUps(this.#followUps, this.#trace);
    } catch (error) {
      throw final(error);
    }
  }

  #returnFields(error: unknown): ReturnFields {
    if (this.#told?.code === "job_stopped") return { Stopped: true };
    if (error instanceof GiveUp) return { Error: reasonOf(error.reason), Dead: true };
    if (this.#told?.code === "worker_stopping") return {};
    if (error instanceof RetryAfter) return { Error: error.reason ? reasonOf(error.reason) : undefined, DelaySeconds: error.seconds };
    if (this.#told?.code !== "time_limit") return { Error: reasonOf(error) };
    return { Error: error === this.#told ? this.#told.message : reasonOf(`${this.#told.message}\n${reasonOf(error)}`) };
  }
}

/** Returns the end of an attempt whose child process was killed. */
export function stoppedEnding(cause: Cause): Ending {
  const text = `${cause}: ${explanations[cause]} Its child process was killed.`;
  return { action: "ReturnMessage", fields: cause === "worker_stopping" ? {} : { Error: text } };
}

/** During a rolling deploy, a newer worker can understand the payload. A child process gets the error as a GiveUp. */
function retriable(error: unknown): unknown {
  return verdictOf(final(error))?.reason ?? error;
}

/** Another attempt cannot repair an invalid payload, result or follow-up job. An exception inside a schema is an ordinary failure. */
export function final(error: unknown): unknown {
  return error instanceof InvalidError ? fatal(error.message) : error;
}
