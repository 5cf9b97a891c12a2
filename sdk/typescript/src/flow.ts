// The rules of durable steps, which are the same in a worker, a child process and a test.

import { AsyncLocalStorage } from "node:async_hooks";
import { inspect } from "node:util";
import { checkNumber, checkOptions, checkStepName } from "./check.js";
import { nextTurn } from "./clock.js";
import type { Call, Pushed, ReturnFields, StepOutcome, Unsaved } from "./engine/protocol.js";
import { Entries } from "./entries.js";
import { type FastQueueError, InvalidError, invalid, toError, tooOld } from "./errors.js";
import { GiveUp, type Job, RetryAfter } from "./job.js";
import type { Message, SendOptions } from "./message.js";
import { type Destination, destinationOf, fitTogether, maxOutgoing, toOutgoing } from "./outgoing.js";
import { reasonOf } from "./reason.js";
import { Siblings } from "./siblings.js";
import type { WireEntry } from "./step-entry.js";
import { ChildFailedError, RunEnded, SignalTimeoutError, StepFailedError } from "./step-errors.js";
import type { Trace } from "./trace.js";
import { Codec, type Schema } from "./values/codec.js";
import { verdictOf } from "./verdict.js";
import { Watched } from "./watched.js";

const longestWait = 315_360_000;
/** The reasons of attempts in which a step could not save its failure. */
const interrupted = /time limit|^lease_expired/;

/** What the steps need of their attempt. */
export interface Host {
  job: Job & { readonly hasReturned: boolean };
  message: Pushed;
  payload: Pick<Codec, "withoutSchema">;
  trace: Trace | undefined;
  channel(call: Call): unknown;
  told(): FastQueueError | undefined;
  /** Tells the worker early, in case the handler catches RunEnded and hangs. */
  decide(end: End): void;
}

/** Why a run cannot go on: an error that takes the place of the handler's, or a return that is no failure. */
export type End = { error: unknown; step?: string; blame?: ReturnFields } | { fields: ReturnFields };

type Noun = "step" | "wait" | "call";

/** The function of a step. It is spoiled if it has done what a replay would skip, and is then not saved. */
interface Inside {
  readonly flow: Flow;
  readonly name: string;
  isRunning: boolean;
  isSpoiled: boolean;
}

/** Distinguishes a step inside another one from steps that run at the same time. It costs nothing before the first step. */
const inside = new AsyncLocalStorage<Inside>();

const stopping: End = { fields: { DelaySeconds: 0 } };
/** Failures would use up the attempts before the level rises. */
const awaitUpgrade: End = { fields: { DelaySeconds: 60 } };

/** The steps, waits and calls of one run of a job. */
export class Flow {
  /** A save has made this run attempt 1. */
  hasSaved = false;
  /** The number of steps that this run has begun, without those that had an entry. */
  begun = 0;
  /** The handler has returned, and `close` waits for the steps that it has left behind. */
  isClosing = false;
  readonly siblings = new Siblings();
  readonly #host: Host;
  readonly #entries: Entries;
  /** The steps that run, and a call whose children are being encoded. */
  readonly #busy = new Set<Promise<unknown>>();
  /** The label of each step, wait and call whose promise nobody has looked at. */
  readonly #unawaited = new Map<Promise<unknown>, string>();
  #end: End | undefined;

  constructor(host: Host) {
    this.#host = host;
    this.#entries = new Entries(host.message.Steps);
  }

  readonly has = (name: string): boolean => this.#entries.names.has(name);

  readonly step = (name: string, run: () => unknown, options: { attempts?: number; result?: Schema } = {}): Promise<unknown> =>
    this.#enter("step", name, async () => {
      checkOptions(options, ["attempts", "result"]);
      if (typeof run !== "function") throw invalid("A step needs a function, such as () => charge(order).");
      const attempts = checkNumber("attempts", options.attempts ?? Infinity, 1, Infinity);
      const codec = new Codec("value", false, options.result);
      let saved: StepOutcome | undefined = this.#entries.take("step", name);
      if (!saved) {
        this.#reserve(name, 1);
        const step = { flow: this, name, isRunning: true, isSpoiled: false };
        this.begun++;
        this.siblings.run(step);
        const work = this.#track("step", name, this.#runStep(name, run, attempts, codec, step));
        saved = await work.finally(() => this.siblings.end(step));
      }
      if (!saved.Error) return decode(codec, saved);
      await this.siblings.allEnded();
      throw this.#end ? new RunEnded() : new StepFailedError(name, saved.Error);
    });

  readonly wait = (name: string, until: number | Date): Promise<void> =>
    this.#enter("wait", name, async () => {
      const seconds = until instanceof Date ? (until.getTime() - Date.now()) / 1000 : until;
      this.#takeWait("sleep", name, wholeSeconds("The delay must be a Date or", seconds));
    });

  readonly waitFor = (name: string, timeout: number, options: { result?: Schema } = {}): Promise<unknown> =>
    this.#enter("wait", name, async () => {
      checkOptions(options, ["result"]);
      const codec = new Codec("value", false, options.result);
      const entry = this.#takeWait(
        "signal",
        name,
        timeout === Infinity ? undefined : wholeSeconds("The timeout must be Infinity or", timeout),
      );
      if (entry.Kind === "timeout") throw new SignalTimeoutError(name);
      try {
        return await decode(codec, entry);
      } catch (error) {
        throw this.#leave("wait", name, error, this.#entries.blame(entry));
      }
    });

  readonly call = (name: string, queue: string | Destination, data: unknown, options: SendOptions = {}): Promise<unknown> =>
    this.#enter("call", name, async () => (await this.#call(name, queue, [{ data }], options, false))[0]);

  readonly callMany = (
    name: string,
    queue: string | Destination,
    children: Iterable<Message<unknown>>,
    options?: SendOptions & { returnErrors?: boolean },
  ): Promise<unknown[]> =>
    this.#enter("call", name, async () => {
      const { returnErrors = false, ...others } = options ?? {};
      return this.#call(name, queue, children, others, returnErrors);
    });

  /** Throws inside a step, because follow-up jobs are sent at the end, and a replay would skip this one. */
  checkSend(): void {
    if (this.#spoil()) throw this.#finish({ error: invalidStep("job.send is inside a step, where a replay would skip it. Move it out.") });
  }

  /** Waits for the running steps, and returns the end that holds whatever the handler has done. */
  async outcome(): Promise<End | undefined> {
    while (this.#busy.size > 0) await Promise.allSettled(this.#busy);
    return this.#end;
  }

  /** Like `outcome`, for a handler that has returned without an error, and so must have awaited everything. */
  async close(): Promise<End | undefined> {
    this.isClosing = true;
    do {
      await this.outcome();
      await nextTurn(); // code that was left behind shows itself with its next step
    } while (this.#busy.size > 0);
    this.isClosing = false;
    const [label] = this.#unawaited.values();
    if (label) this.#finish(notAwaited(label));
    return this.#end;
  }

  /** Checks the rules that hold with and without an entry. The body begins at once, so the order of the calls counts. */
  #enter<T>(noun: Noun, name: string, body: () => Promise<T>): Promise<T> {
    if (this.isClosing && (!this.#end || severityOf(this.#end) === 2) && !this.#spoil()) {
      this.#finish(notAwaited(labelOf(noun, name)));
      return new Promise(() => {}); // nobody would catch an error, so it would end the process
    }
    const entered = async () => {
      try {
        if (this.#spoil()) throw invalid("It is inside a step, where a replay would skip it. Move it out of the step.");
        if (this.#end || this.#host.job.hasReturned) throw new RunEnded();
        checkStepName(name);
        if (noun !== "step" && this.#busy.size > 0) throw invalid("It begins while a step runs. Await the steps first.");
        return await body();
      } catch (error) {
        throw this.#leave(noun, name, error);
      }
    };
    return this.#watch(labelOf(noun, name), entered());
  }

  #watch<T>(label: string, promise: Promise<T>): Promise<T> {
    this.#unawaited.set(promise, label);
    return new Watched(promise, () => {
      const step = inside.getStore();
      if (step?.flow === this && step.isRunning) return this.siblings.follow(step, promise); // a replay skips this await
      this.#unawaited.delete(promise);
      promise.catch(() => this.#unawaited.clear()); // an error can skip the awaits of the others
    });
  }

  /** The run ends before `outcome` can see that the work is over. */
  #track<T>(noun: Noun, name: string, work: Promise<T>): Promise<T> {
    const tracked: Promise<T> = work
      .catch((error) => Promise.reject(this.#leave(noun, name, error)))
      .finally(() => this.#busy.delete(tracked));
    this.#busy.add(tracked);
    return tracked;
  }

  /** Returns what the handler gets for an error. Bad input makes the job dead, because each run would repeat it. */
  #leave(noun: Noun, name: string, error: unknown, blame: ReturnFields = {}): unknown {
    if ([RunEnded, StepFailedError, SignalTimeoutError, ChildFailedError].some((type) => error instanceof type)) return error;
    const label = labelOf(noun, name);
    if (!(error instanceof InvalidError)) return this.#finish({ error, step: label });
    return this.#finish({ error: invalidStep(`${label}: ${error.message.replace(/^invalid\w*: /, "")}`), blame });
  }

  /** The first end holds, unless a later one makes the job dead or uses the attempt that the first one does not. */
  #finish(end: End): RunEnded {
    if (!this.#end || severityOf(end) > severityOf(this.#end)) {
      this.#end = end;
      this.#host.decide(end);
    }
    return new RunEnded();
  }

  /** Reports whether the caller is inside a step of this job. */
  #spoil(): boolean {
    const step = inside.getStore();
    if (step?.flow !== this || !step.isRunning) return false;
    step.isSpoiled = true;
    return true;
  }

  #reserve(name: string, count: number): void {
    if (this.#host.message.MaxAttempts === undefined) {
      this.#host.channel({ type: "log", text: `job ${this.#host.job.id} is delayed for a minute: ${tooOld("steps").message}` });
      throw this.#finish(awaitUpgrade);
    }
    this.#entries.reserve(name, count);
  }

  async #runStep(name: string, run: () => unknown, attempts: number, codec: Codec, step: Inside): Promise<StepOutcome> {
    const isStopping = await this.#host.channel({ type: "isStopping" });
    const told = this.#host.told();
    if (told || isStopping) throw this.#finish(told ? { error: told } : stopping);
    const { job } = this.#host;
    const last = job.attempt > attempts ? job.failures.at(-1)?.error : undefined;
    const result = last && interrupted.test(last) ? { error: new GiveUp(last) } : await this.#callStep(name, run, step);
    if (step.isSpoiled) throw new RunEnded();
    const hasFailed = "error" in result;
    const outcome = hasFailed
      ? { Name: name, Error: this.#lastFailure(name, result.error, attempts) }
      : { Name: name, Value: (await codec.encode(result.value)) || undefined };
    if (hasFailed) await this.siblings.fail(step);
    else this.siblings.run(step);
    if (hasFailed && this.#end) throw new RunEnded();
    this.#entries.reserveBytes(outcome);
    const isUnexpected = hasFailed && !verdictOf(result.error);
    const unsaved = (await this.#host.channel({ type: "save", step: outcome, isUnexpected })) as Unsaved | undefined;
    if (unsaved === "stopping") throw this.#finish(stopping);
    if (unsaved) throw toError(unsaved);
    this.hasSaved = true;
    this.#entries.names.add(name);
    return outcome;
  }

  async #callStep(name: string, run: () => unknown, step: Inside): Promise<{ value: unknown } | { error: unknown }> {
    const trace = this.#host.trace?.ofStep(this.#host.job, name);
    try {
      return { value: await inside.run(step, async () => (trace ? trace.run(run) : run())) };
    } catch (error) {
      if (severityOf({ error }) > 0) trace?.fail(error);
      return { error };
    } finally {
      step.isRunning = false;
      trace?.end();
    }
  }

  /** Returns the reason to save, or ends the run. After a stop or the time limit, no step could undo anything. */
  #lastFailure(name: string, error: unknown, attempts: number): string {
    if (error instanceof RunEnded) throw error; // of another step, which this one has awaited
    const verdict = verdictOf(error);
    const { job, told } = this.#host;
    const isLast = !told() && (job.lastAttempt || job.attempt >= attempts);
    if (verdict instanceof GiveUp || (isLast && verdict?.reason)) return reasonOf(verdict?.reason);
    if (isLast && !verdict) return reasonOf(error);
    throw this.#finish({ error, step: `step "${name}"` });
  }

  /** Returns the entry that has ended a wait, or begins the wait. */
  #takeWait(Kind: "sleep" | "signal", Name: string, DelaySeconds: number | undefined): WireEntry {
    const entry = this.#entries.takeWait(Kind, Name);
    if (entry) return entry;
    this.#reserve(Name, DelaySeconds === undefined ? 0 : 1);
    throw this.#finish({ fields: { Wait: { Kind, Name }, DelaySeconds } });
  }

  async #call(
    name: string,
    queue: string | Destination,
    children: Iterable<Message<unknown>>,
    options: SendOptions,
    returnErrors: boolean,
  ): Promise<unknown[]> {
    const target = destinationOf(queue, this.#host.payload);
    const ends = this.#entries.children(name);
    if (!this.#entries.take("call", name)) {
      const messages = checkChildren(children, options);
      if (messages.length === 0 && this.#host.message.Steps?.some((entry) => entry.Kind === "call" && entry.Name === name)) {
        throw invalid("It has no items, but had some before the retry. Compute the items in a step.");
      }
      if (messages.length === 0) return [];
      this.#reserve(name, 1 + messages.length - ends.length);
      await this.#track("call", name, this.#beginCall(name, target, messages));
    }
    const results = [];
    for (const [index, end] of ends.entries()) {
      const failure = end.Error && new ChildFailedError(name, index, end.MessageId ?? "", end.Error);
      if (failure && !returnErrors) throw failure;
      results.push(failure || (await decode(target.result, end)));
    }
    return results;
  }

  /** Schemas can be slow, so the run ends before its children are encoded. */
  async #beginCall(Name: string, target: Destination, messages: Message<unknown>[]): Promise<never> {
    const fields: ReturnFields = {};
    const end = { fields };
    this.#end = end;
    const encoded = await Promise.all(messages.map(({ data, ...options }) => toOutgoing(target, data, options)));
    fields.Wait = { Kind: "call", Name, Queue: target.name, Children: fitTogether("children", encoded, this.#host.trace) };
    if (this.#end === end) this.#host.decide(end);
    throw new RunEnded();
  }
}

function checkChildren(children: Iterable<Message<unknown>>, options: SendOptions): Message<unknown>[] {
  const all = Symbol.iterator in Object(children) ? [...children] : [undefined];
  if (all.length > maxOutgoing)
    throw invalid(`It has ${all.length} children, and the limit is ${maxOutgoing}. Split it into several calls.`);
  return all.map((child) => {
    if (!child || !("data" in Object(child)))
      throw invalid("callMany takes objects with the field data, such as [{ data: 1 }, { data: 2 }].");
    const message = { ...options, ...child };
    if (message.key != null || message.ifExists != null) throw invalid("A child is sent exactly once, so it has no key and no ifExists.");
    return message;
  });
}

function decode(codec: Codec, { Value }: StepOutcome): unknown {
  return Value ? codec.decode(Value) : codec.decodeMissing();
}

function wholeSeconds(rule: string, seconds: number): number {
  if (typeof seconds === "number" && seconds <= longestWait) return Math.max(0, Math.ceil(seconds));
  throw invalid(`${rule} a number of seconds up to ${longestWait}, but is ${inspect(seconds, { depth: 0 })}.`);
}

function labelOf(noun: Noun, name: string): string {
  return `${noun} "${String(name).slice(0, 200)}"`;
}

function notAwaited(label: string): End {
  return { error: invalidStep(`${label} was not awaited. Add await, and use Promise.all or a for loop instead of forEach.`) };
}

function invalidStep(text: string): GiveUp {
  return new GiveUp(`invalid_step: ${text}`);
}

/** Returns 2 if the job is dead, 1 if the attempt counts, and otherwise 0. */
function severityOf(end: End): number {
  if ("fields" in end) return 0;
  const verdict = verdictOf(end.error);
  if (verdict instanceof GiveUp) return 2;
  return verdict instanceof RetryAfter && !verdict.reason ? 0 : 1;
}
