import type { Target } from "../job.js";
import type { Message, SendOptions } from "../message.js";
import type { Schema } from "../values/schema.js";
import type { ChildFailedError } from "./step-errors.js";

type Json = string | number | boolean | null | undefined | readonly Json[] | { readonly [name: string]: Json };
type TemporalValue = { readonly [Symbol.toStringTag]: `Temporal.${string}` };

/** The type of a result or a signal without a schema. It is JSON, in which a Date is a string. */
export type Saved<T> = 0 extends 1 & T
  ? T
  : T extends Json
    ? T
    : T extends { toJSON(): infer Plain }
      ? Saved<Plain>
      : T extends bigint | ArrayBufferView | ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>
        ? never
        : T extends object
          ? { [Key in keyof T]: Saved<T[Key]> }
          : T;

/** The type of a payload or of a step's value when it comes back. An instance of another class is its fields, or its toJSON value. */
export type Kept<T> = 0 extends 1 & T
  ? T
  : T extends Json | Date | Error | ArrayBufferView | TemporalValue | { searchParams: unknown; toJSON(): string }
    ? T
    : T extends { toJSON(): infer Plain }
      ? Kept<Plain>
      : T extends ReadonlyMap<infer Key, infer Value>
        ? Map<Kept<Key>, Kept<Value>>
        : T extends ReadonlySet<infer Item>
          ? Set<Kept<Item>>
          : T extends object
            ? { [Key in keyof T]: Kept<T[Key]> }
            : T;

/** The options of steps and calls that make a job commit or roll back. */
export interface RollbackOptions<Undo = unknown> {
  /**
   * A declared job or a queue, and a payload of up to 256 KiB. The cluster saves this compensation before the
   * first try. It sends the compensation if a stop, an uncaught failure or GiveUp ends the job before its commit.
   * Default: none.
   */
  onRollback?: readonly [target: string | Target<Undo>, data: NoInfer<Undo>] | undefined;
  /**
   * Marks the first step or call that cannot be undone, or else the last one. From its first try, nothing rolls
   * back, unless its function throws GiveUp. Any other last failure makes the job dead with commit_unknown.
   * Default: false.
   */
  commit?: boolean | undefined;
}

/** The options of `job.step`. */
export interface StepOptions<Undo = unknown> extends RollbackOptions<Undo> {
  /**
   * After this many tries, the step throws StepFailedError. Crashes count, and failures of other steps do not.
   * Each try costs one more write. The option cannot raise maxAttempts of the queue.
   * Default: that setting, so in a queue without a limit the step is retried forever.
   */
  attempts?: number | undefined;
  /**
   * Seconds for each try, during which the time limit of the run stands still. Then `job.signal`
   * aborts, if it was read inside the function. The step still awaits the function: an error fails
   * the try with "timeout:", and a value is saved. A child process is killed 2 seconds later.
   * Default: none.
   */
  timeout?: number | undefined;
}

/** The option of every wait and call. */
export interface StopOptions {
  /** With false, `handle.stop` does not end this wait or call, but the next one. Default: true. */
  stoppable?: boolean | undefined;
}

/** The options of `job.waitFor` and `job.waitAny`. */
export interface SignalOptions<Out = unknown> extends StopOptions, Partial<ValueOptions<unknown, Out>> {}

/** Checks and converts the value of a step or a signal. */
export interface ValueOptions<Given, Out> {
  /** A schema for the value, which every run applies. A value that does not fit makes the job dead. */
  result: Schema<Given, Out>;
}

/** The options of a child job, which cannot have a key. */
export type ChildOptions = Omit<SendOptions, "key" | "ifExists">;

/** The options of `job.call`. */
export interface CallOptions<Undo = unknown> extends ChildOptions, StopOptions, RollbackOptions<Undo> {
  /**
   * Seconds, rounded up, after which open children are stopped or cancelled. When all have ended,
   * a cancelled one gives ChildFailedError with the reason "timeout". Default: none.
   */
  timeout?: number | undefined;
}

/** The options of `job.callMany`, for the children that lack their own. */
export interface CallManyOptions<ReturnsErrors extends boolean = boolean, Undo = unknown> extends CallOptions<Undo> {
  /** A failed child gives a ChildFailedError in place of its result. Default: false, so the first one is thrown. */
  returnErrors?: ReturnsErrors | undefined;
}

/** A Queue that takes Data and returns Out. */
export interface ChildQueue<Data, Out> {
  readonly name: string;
  // With a Promise inside a Promise, TypeScript 7 can infer Out as unknown.
  send(data: Data): PromiseLike<{ result(): Promise<Out> }>;
}

/**
 * The durable steps of a job. After a failure or a wait, the handler runs again
 * from its first line, so effects, the time and random values belong in steps.
 *
 * A wait, and a step that fails its attempt, leave the handler with RunEnded. No later step runs then.
 * So each catch must throw again what it does not expect, as in `if (!(error instanceof SignalTimeoutError)) throw error`.
 */
export interface Steps {
  /** Like the form without a schema, and returns the output of the schema. */
  step<Out, Undo = unknown>(name: string, run: () => unknown, options: StepOptions<Undo> & ValueOptions<unknown, Out>): Promise<Out>;
  /**
   * Returns the value that the job has saved under the name. Without one, it calls `run`, and first saves the value with its
   * types, in up to 256 KiB. A step can still run twice, if the worker dies before the save.
   *
   * If `run` throws, the attempt fails. In the last attempt, or with GiveUp, the failure is saved instead, and the step
   * throws StepFailedError in this and all later runs. Each save gives the job all its attempts again.
   *
   * Steps can run at the same time, and StepFailedError then comes only after the others are saved.
   * A missing await or a repeated name makes the job dead, as does a step or wait inside `run`.
   * A `job.send` inside `run` is sent exactly once, with the save.
   */
  step<T, Undo = unknown>(name: string, run: () => T, options?: StepOptions<Undo>): Promise<Kept<Awaited<T>>>;

  /**
   * Continues after some seconds or at a Date, rounded up to whole seconds. The job frees its worker, and uses no attempt.
   * Waits can repeat a name, as in a loop. Steps that are running are saved before the wait begins.
   */
  wait(name: string, until: number | Date, options?: StopOptions): Promise<void>;

  /** Like the form without a schema, and returns the output of the schema. */
  waitFor<Out>(name: string, timeout: number, options: StopOptions & ValueOptions<unknown, Out>): Promise<Out>;
  /**
   * Waits for `handle.signal(name, value)`, and returns the value. It throws SignalTimeoutError after `timeout` seconds,
   * which can be Infinity. An early signal is kept, and a late one goes to the next wait for its name.
   * A job has one wait at a time, so Promise.race cannot choose between two. Use `waitAny` for that.
   */
  waitFor<Out = unknown>(name: string, timeout: number, options?: SignalOptions<Out>): Promise<Saved<Out>>;

  /**
   * Sends a child job, waits for it, and returns its result or throws ChildFailedError. The worker needs the right send
   * for the queue. A queue that is given by name uses the option text of this job's queue.
   */
  call<Data, Out = unknown, Undo = unknown>(
    name: string,
    queue: string | ChildQueue<Data, Out>,
    data: NoInfer<Data>,
    options?: CallOptions<Undo>,
  ): Promise<Out>;

  /**
   * Like `call` for up to 500 children, which are given as in sendMany. It waits for all, and returns their results in order.
   * Every run must give the same children, in any order, because a retry of the job sends only the failed ones again.
   */
  callMany<Data, Out = unknown, ReturnsErrors extends boolean = false, Undo = unknown>(
    name: string,
    queue: string | ChildQueue<Data, Out>,
    children: Iterable<Omit<Message<NoInfer<Data>>, "key" | "ifExists">>,
    options?: CallManyOptions<ReturnsErrors, Undo>,
  ): Promise<(ReturnsErrors extends true ? Out | ChildFailedError : Out)[]>;

  /**
   * Reports whether the job has a step, a finished wait, a signal or a call with the name. It keeps a new step away from
   * jobs that are already past its place. An early signal counts, so ask for the name of a step if you can.
   * A step with `onRollback` or `commit` counts as soon as it has begun.
   */
  has(name: string): boolean;
}
