// The rules of durable steps, which are the same in a worker, a child process and a test.

import { checkNumber, checkOptions, checkStepName, checkSwitch, longestTimer } from "../check.js";
import { nextTurn } from "../clock.js";
import { FastQueueError, InvalidError, invalid } from "../errors.js";
import { type Message, toEntry, typesAttribute } from "../message.js";
import { collectFollowUps, type Destination, destinationOf, type FollowUp, fitTogether, toOutgoing } from "../outgoing.js";
import { clusterLevel, type Restart, type ReturnFields, type StepOutcome, type Wait } from "../run-protocol.js";
import { Codec } from "../values/codec.js";
import type { Schema } from "../values/schema.js";
import { Watched } from "../watched.js";
import { checkChildren, matchItems, metaOf } from "./call-items.js";
import { decode, failureOf, resultOf, resultsAtStop } from "./call-results.js";
import { CodeGuard, recordsToPass } from "./code-guard.js";
import { Entries, fewerChildren, unreadSignals, unreadStop } from "./entries.js";
import { ReplayOrder } from "./replay-order.js";
import { type Marks, marksOf, Rollback } from "./rollback.js";
import { awaitUpgrade, type End, invalidStep, isWait, noStepsInBatch, notAwaited, Severity, severityOf } from "./run-end.js";
import { Siblings } from "./siblings.js";
import type { CallManyOptions, CallOptions, SignalOptions, StepOptions, StopOptions } from "./step.js";
import type { WireEntry } from "./step-entry.js";
import { ChildFailedError, failuresIn, RunEnded, SignalTimeoutError, StepFailedError, StoppedError } from "./step-errors.js";
import { type RunningStep, type StepHost, StepRunner } from "./step-runner.js";
import { unsavedValue } from "./unsaved-value.js";
import { callSeconds, checkNames, type Names, sleepSeconds, timeoutSeconds } from "./wait-arguments.js";

const maxNameBytes = 128;

/** Follows a replay in which nothing may begin. */
export interface Observer {
  /** The handler has asked for a step or call. */
  reach(name: string, marks: Marks | undefined): void;
  /** Holds one branch forever at a new wait or at the name of an unsaved step, while the others go on. */
  park(at: Wait | string): Promise<never>;
  /** The code gives a saved step or call other options. */
  changed(text: string): void;
  /** Reports whether the job's next run will have a record that it lacks now. */
  expects(name: string): boolean;
  /** The handler is about to get a record, unless a promise holds that branch. */
  replay?(entry: WireEntry): Promise<never> | undefined;
}

/** What steps, waits and calls need of their attempt. */
export interface Host extends StepHost {
  observer: Observer | undefined;
  isInBatch: boolean;
  /** When the handler was called, by performance.now(). */
  runBegan: number;
  payload: Pick<Codec, "encode" | "withoutSchema" | "hasSchema">;
  /** The jobs of job.send outside steps. */
  followUps(): Promise<FollowUp>[] | undefined;
  hasThrown(): boolean;
  /** Tells the worker early, in case the handler catches RunEnded and hangs. */
  decide(end: End): void;
}

type Noun = "step" | "wait" | "call" | "restart";

/** The steps, waits and calls of one run of a job. */
export class Flow {
  /** The handler has got StoppedError. */
  isStopped = false;
  /** The number of steps that this run has begun, without those that had an entry. */
  begun = 0;
  /** The handler has returned, and `close` waits for the steps that it has left behind. */
  isClosing = false;
  readonly rollback: Rollback;
  readonly siblings = new Siblings();
  readonly #host: Host;
  readonly #entries: Entries;
  readonly #order: ReplayOrder;
  readonly #runner: StepRunner;
  readonly #guard: CodeGuard;
  /** It is emptied when something new begins. */
  readonly #toPass: Set<WireEntry>;
  /** With an observer, the first event that the guard would have held. */
  #earlyEvent: string | undefined;
  /** The steps that run, and a call or restart that is being encoded. */
  readonly #busy = new Set<Promise<unknown>>();
  /** The label of each step, wait and call whose promise nobody has looked at. */
  readonly #unawaited = new Map<Promise<unknown>, string>();
  /** The names of the failed steps and calls that neither a decision nor a deadline has ended. */
  readonly #technical = new Set<string>();
  /** For each failure or stop of this run, the number of follow-up jobs before it. */
  readonly #raised = new WeakMap<object, number>();
  /** By name, the steps with onRollback whose outcomes the handler has not got yet. */
  readonly #undoable = new Map<string, Promise<unknown>>();
  #isCallingCommit = false;
  #end: End | undefined;
  /** The latest step, wait or call has met another one. So it is also true at the end of each step that had company. */
  #isParallel = false;

  constructor(host: Host) {
    this.#host = host;
    this.#entries = new Entries(host.message);
    this.rollback = new Rollback(this.#entries, host.message.Steps);
    this.#order = new ReplayOrder(host.message.Steps ?? [], {
      isAhead: (entry) => this.#guard.missingBefore(entry).length > 0,
      pass: (entry) => {
        this.#guard.pass(entry);
        return host.observer?.replay?.(entry);
      },
    });
    this.#guard = new CodeGuard(host.message, host.job, host.runBegan);
    this.#toPass = recordsToPass(host.message, host.job.queue);
    this.#runner = new StepRunner(host, this.#entries, this.siblings, {
      rollback: this.rollback,
      end: () => this.#end,
      isParallel: () => this.#isParallel,
      finish: (end) => this.#finish(end),
    });
  }

  get hasSaved(): boolean {
    return this.#runner.hasSaved;
  }

  /** The handler repeats code whose output an earlier run has written. */
  get isMuted(): boolean {
    return this.#toPass.size > 0;
  }

  get currentStep(): RunningStep | undefined {
    return this.#runner.current;
  }

  /** With an observer, why a real run would fail with code_changed, as far as the replay has come. */
  get changedCode(): string | undefined {
    return this.#earlyEvent && this.#guard.explain(this.#earlyEvent);
  }

  /** The replay has not yet reached all records that it must. */
  get isBehind(): boolean {
    return this.#guard.isBehind;
  }

  /** With an observer, how long a real run would still wait for its other branches before it fails with code_changed. */
  get remainingHoldMs(): number {
    return this.#guard.remainingMs;
  }

  readonly has = (name: string): boolean => this.#entries.names.has(name) || Boolean(this.#host.observer?.expects(name));

  readonly step = (name: string, run: () => unknown, options: StepOptions & { result?: Schema } = {}): Promise<unknown> => {
    if (this.#isCallingCommit && options?.onRollback && !this.has(name)) {
      this.#leave("step", name, invalid("It has onRollback, but comes after a call with commit. Await the step before that call."));
    }
    return this.#enter("step", name, () => {
      const outcome = this.#step(name, run, options);
      if (options?.onRollback) {
        const forget = () => this.#undoable.delete(name);
        this.#undoable.set(name, outcome);
        outcome.then(forget, forget);
      }
      return outcome;
    });
  };

  readonly wait = (name: string, until: number | Date, options: StopOptions = {}): Promise<void> =>
    this.#enter("wait", name, async () => {
      checkOptions(options, ["stoppable"]);
      const entry = this.#takeWait("sleep", [name], sleepSeconds(until, this.#host.message.Skipped), options);
      if (entry instanceof Promise) return entry;
      if (entry.Kind === "stop") return this.#throwStop("wait", entry);
      await this.#replay("wait", entry);
    });

  readonly waitFor = (name: string, timeout: number, options: SignalOptions = {}): Promise<unknown> =>
    this.#enter("wait", name, () => this.#waitForSignal([name], timeout, options, (value) => value));

  readonly waitAny = (names: readonly string[], timeout: number, options: SignalOptions = {}): Promise<unknown> =>
    this.#enter("wait", (Array.isArray(names) && names[0]) || "waitAny", () => {
      return this.#waitForSignal(checkNames(names), timeout, options, (value, name) => ({ name, value }));
    });

  readonly restart = (data: unknown): Promise<never> =>
    this.#enter("restart", "restart", () => {
      const stop = this.#entries.takeStop("restart", "restart");
      if (stop) return this.#throwStop("restart", stop);
      return this.#beginNew("restart", ["restart"], () => this.#track("restart", "restart", this.#beginRestart(data)));
    });

  readonly call = (name: string, queue: string | Destination, data: unknown, options?: CallOptions): Promise<unknown> =>
    this.#enter("call", name, async () => (await this.#call(name, queue, [{ data }], options ?? {}))[0]);

  readonly callMany = (
    name: string,
    queue: string | Destination,
    children: Iterable<Message<unknown>>,
    options?: CallManyOptions,
  ): Promise<unknown[]> =>
    this.#enter("call", name, async () => {
      const { returnErrors = false, ...others } = options ?? {};
      return this.#call(name, queue, children, others, { returnErrors });
    });

  /** The handler has ended or is told to, so what is held fails now instead of waiting for other branches. */
  endHold(): void {
    this.#guard.endHold();
  }

  /**
   * Like `endHold`, for an error of the handler. If the error only causes a retry, it has cut the other branches short and
   * says nothing about the code, so it stays the outcome. An error that would end the job yields to code_changed.
   */
  endHoldWith(error: unknown): void {
    const endsJob = severityOf({ error }) === Severity.dead || failuresIn(error).length > 0;
    if (this.#guard.isHolding && !this.#end && !endsJob) this.#finish({ error });
    this.endHold();
  }

  /** Waits for the running steps, and returns the end that holds whatever the handler has done. */
  async outcome(): Promise<End | undefined> {
    while (this.#busy.size > 0) await Promise.allSettled(this.#busy);
    const wait = this.#end && "fields" in this.#end ? this.#end.fields.Wait : undefined;
    if (wait?.Kind === "call" && this.#isParallel) wait.Parallel = true;
    return this.#end;
  }

  /** Like `outcome`, for a handler that has returned without an error, and so must have awaited everything. */
  async close(): Promise<End | undefined> {
    this.isClosing = true;
    this.endHold();
    do {
      await this.outcome();
      await nextTurn(); // code that was left behind shows itself with its next step
    } while (this.#busy.size > 0);
    this.isClosing = false;
    const [label] = this.#unawaited.values();
    if (label) this.#finish(notAwaited(label));
    if (!this.#end && this.#guard.awaitsStop) this.#holdIfChanged("The handler returns");
    return this.#end;
  }

  /** Reports whether a decision or a deadline has caused a failure that the handler has got. */
  isDecided({ code, step }: { code: string; step: string }): boolean {
    return code === "signal_timeout" || !this.#technical.has(step);
  }

  /**
   * If the handler has thrown a failure or stop again, a step sends the follow-up jobs from in between.
   * Its record keeps a retry from sending them twice, or from going on.
   */
  async sendCleanUp(thrown: unknown): Promise<void> {
    const failure = failuresIn(thrown).find((one) => this.#raised.has(one));
    const followUps = failure && this.#host.followUps()?.slice(this.#raised.get(failure));
    if (!failure || !followUps?.length || (await this.outcome())) return;
    const bytes = Buffer.alloc(maxNameBytes);
    const name = bytes.toString("utf8", 0, bytes.write(`fastqueue:after:${failure.step}`));
    const send = () => void this.currentStep?.followUps.push(...followUps);
    this.#guard.enter("step", name);
    await this.#step(name, send, {}).catch((error) => this.#leave("step", name, error));
  }

  async #step(name: string, run: () => unknown, options: StepOptions & { result?: Schema }): Promise<unknown> {
    checkOptions(options, ["attempts", "result", "timeout", "onRollback", "commit"]);
    if (typeof run !== "function") throw invalid("A step needs a function, such as () => charge(order).");
    const attempts = checkNumber("attempts", options.attempts ?? Infinity, 1, Infinity);
    const seconds = options.timeout ?? Infinity;
    if (seconds !== Infinity) checkNumber("timeout", seconds, 0.001, longestTimer);
    const codec = new Codec("value", false, options.result, { notesGetters: true });
    const marks = marksOf(options, this.#host.payload);
    this.#host.observer?.reach(name, marks);
    const entry = this.#entries.take("step", name);
    let saved: StepOutcome;
    if (entry) {
      this.#compare("step", entry, marks);
      const turn = this.#replay("step", entry);
      if (turn) await turn;
      saved = entry;
    } else {
      const step = this.#runner.newStep(name, seconds, marks, this.#guard.replayMs());
      const begin = () => this.#runStep(step, run, attempts, codec);
      const isNewCommit = marks?.commit && !this.has(name);
      saved = await this.#beginNew("step", [name], isNewCommit ? () => this.#beforeCommit("step", name, begin) : begin);
    }
    if (!saved.Error) return unsavedValue(name, saved.Value) ?? decode(codec, saved);
    if (saved.Technical) this.#technical.add(name);
    await this.siblings.allEnded();
    throw this.#end ? new RunEnded() : new StepFailedError(name, saved.Error);
  }

  /** A commit waits for the steps with onRollback, and throws their failure. It counts as busy, so that a wait does not put it off. */
  #beforeCommit<T>(noun: Noun, name: string, begin: () => Promise<T>): Promise<T> {
    const others = () => [...this.#undoable].flatMap(([other, outcome]) => (other === name ? [] : outcome));
    const inTurn = async () => {
      await Promise.resolve(); // The later steps of a Promise.all begin first.
      while (others().length > 0) {
        await Promise.all(others());
        await nextTurn(); // Their branches can have further steps.
      }
      if (this.#end && !(noun === "step" && isWait(this.#end))) throw new RunEnded();
      return begin();
    };
    return this.#track(noun, name, inTurn());
  }

  #runStep(step: RunningStep, run: () => unknown, attempts: number, codec: Codec): Promise<StepOutcome> {
    if (this.#host.observer) return this.#host.observer.park(step.name);
    this.#entries.reserve(step.name, 1);
    this.begun++;
    this.siblings.run(step);
    const work = this.#track("step", step.name, this.#runner.run(step, run, attempts, codec));
    return work.finally(() => {
      this.siblings.end(step);
      if (this.hasSaved) this.#guard.noteSave(this.rollback.commit !== undefined);
    });
  }

  /** Begins what has no record, once the guard allows that. */
  #beginNew<T>(noun: Noun, names: Names, begin: () => Promise<T>): Promise<T> {
    this.#toPass.clear();
    if (!this.#guard.mustWait(noun, names)) return begin();
    const event = `${labelOf(noun, names[0])} is new`;
    this.#guard.beginHold();
    if (this.#host.observer) {
      this.#holdIfChanged(event);
      return begin();
    }
    const work = this.#guard.inTurn(() => {
      if (!this.#end) this.#holdIfChanged(event); // after another end, no branch could catch up
      if (this.#end) throw new RunEnded();
      return begin();
    });
    if (this.#end || this.#host.told()) this.endHold();
    return this.#track(noun, names[0], work);
  }

  #holdIfChanged(event: string): void {
    const detail = this.#guard.explain(event);
    if (this.#host.observer) this.#earlyEvent ??= event;
    else if (detail) this.#finish({ error: new FastQueueError({ code: "code_changed", detail }) });
  }

  #compare(noun: Noun, entry: WireEntry, marks: Marks | undefined): void {
    const change = this.#host.observer && !this.#host.job.diedIn && this.rollback.describeChange(entry, marks);
    if (change) this.#host.observer?.changed(`${labelOf(noun, entry.Name)}: ${change}`);
  }

  /** Checks the rules that hold with and without an entry. The body begins at once, so the order of the calls counts. */
  #enter<T>(noun: Noun, name: string, body: () => Promise<T>): Promise<T> {
    if (this.#host.job.hasReturned && !this.#host.hasThrown() && !this.isClosing && !this.#end) {
      const text = "It comes too late, because the handler has returned. Await all branches, as Promise.allSettled does.";
      return this.#watch(labelOf(noun, name), Promise.reject(invalid(`${labelOf(noun, name)}: ${text}`)));
    }
    this.#isParallel = this.#busy.size > 0 || this.#end !== undefined;
    if (this.isClosing && (!this.#end || severityOf(this.#end) === Severity.dead) && !this.#spoil()) {
      this.#finish(notAwaited(labelOf(noun, name)));
      return new Promise(() => {}); // nobody would catch an error, so it would end the process
    }
    const entered = async () => {
      try {
        if (this.#host.isInBatch) throw invalid(noStepsInBatch);
        if (this.#spoil()) throw invalid("It is inside a step, where a replay would skip it. Move it out of the step.");
        if (this.#end || this.#host.job.hasReturned) throw new RunEnded();
        if (!this.#host.message.Level) throw this.#awaitUpgrade();
        checkStepName(name);
        this.#guard.enter(noun, name);
        return await body();
      } catch (error) {
        throw this.#leave(noun, name, error);
      }
    };
    return this.#watch(labelOf(noun, name), entered());
  }

  /** Resolves when the handler may get an entry. A wait or call lines up only behind steps. */
  #replay(noun: Noun, entry: WireEntry): Promise<void> | undefined {
    if (entry.SavedIn && entry.SavedIn !== this.#host.job.queue) {
      const label = labelOf(noun, entry.Name);
      const text = `${label} takes the record that was saved in queue ${entry.SavedIn}. To run it here, too, give it another name.`;
      this.#host.channel({ type: "log", text: `job ${this.#host.job.id}: ${text}`, once: label });
    }
    this.#guard.reach(entry);
    this.#toPass.delete(entry);
    const parked = this.#host.observer?.replay?.(entry);
    if (parked) return parked;
    return noun === "step" || !this.#order.isIdle || this.#guard.missingBefore(entry).length > 0 ? this.#order.turnOf(entry) : undefined;
  }

  #watch<T>(label: string, promise: Promise<T>): Promise<T> {
    this.#unawaited.set(promise, label);
    return new Watched(promise, () => {
      const step = this.currentStep;
      if (step) return this.siblings.follow(step, promise); // a replay skips this await
      this.#unawaited.delete(promise);
      promise.catch(() => this.#unawaited.clear()); // an error can skip the awaits of the others
    });
  }

  /** The run ends before `outcome` can see that the work is over. */
  #track<T>(noun: Noun, name: string, work: Promise<T>): Promise<T> {
    const tracked: Promise<T> = work
      .catch((error) => Promise.reject(this.#leave(noun, name, error)))
      .finally(() => {
        this.#busy.delete(tracked);
        if (isWait(this.#end)) this.#announceEnd();
      });
    this.#busy.add(tracked);
    return tracked;
  }

  /** Returns what the handler gets for an error. Bad input makes the job dead, because each run would repeat it. */
  #leave(noun: Noun, name: string, error: unknown, blame: ReturnFields = {}): unknown {
    if (error instanceof RunEnded) return error;
    if ([StepFailedError, SignalTimeoutError, ChildFailedError, StoppedError].some((type) => error instanceof type)) {
      this.#noteRaised(error as Error);
      return error;
    }
    const label = labelOf(noun, name);
    if (!(error instanceof InvalidError)) return this.#finish({ error, step: label });
    const remedy = "\nA retry keeps this signal, unless a newer one corrects it. To drop it, retry with --redo and its name.";
    const advice = blame.FailedSignal ? remedy : "";
    return this.#finish({ error: invalidStep(`${label}: ${error.message.replace(/^invalid\w*: /, "")}${advice}`), blame });
  }

  #noteRaised(failure: Error): void {
    if (!this.#raised.has(failure)) this.#raised.set(failure, this.#host.followUps()?.length ?? 0);
  }

  /** The first end holds, unless a later one is more severe. */
  #finish(end: End): RunEnded {
    if (!this.#end || severityOf(end) > severityOf(this.#end)) {
      this.#end = end;
      this.endHold();
      this.#announceEnd();
    }
    return new RunEnded();
  }

  /** A wait is not certain while a step runs, which can still crash or reach the time limit. */
  #announceEnd(): void {
    if (this.#end && !(isWait(this.#end) && this.#busy.size > 0)) this.#host.decide(this.#end);
  }

  /** Reports whether the caller is inside a step of this job. */
  #spoil(): boolean {
    const step = this.currentStep;
    if (!step) return false;
    step.isSpoiled = true;
    return true;
  }

  #awaitUpgrade(): RunEnded {
    const advice = "Finish the upgrade of the cluster: upgrade all nodes, and wait until `fastqueue cluster status` shows that level.";
    const text = `jobs with steps, waits or calls are delayed for a minute, because they need cluster level ${clusterLevel}. ${advice}`;
    this.#host.channel({ type: "log", text, once: text });
    return this.#finish(awaitUpgrade);
  }

  /** Like a step's failure, a stop comes only when no step runs, so that none follows the clean-up. */
  async #throwStop(noun: Noun, stop: WireEntry, ofChildren?: Promise<unknown[]>): Promise<never> {
    await this.#replay(noun, stop);
    const results = ofChildren && (await ofChildren);
    await this.siblings.allEnded();
    if (this.#end) throw new RunEnded();
    this.isStopped = true;
    throw new StoppedError(stop.Name, stop.Value ?? "", results);
  }

  get #unreadStop(): WireEntry | undefined {
    return this.#entries.hasStop ? unreadStop(this.#host.message) : undefined;
  }

  /** Returns an unread stop whose wait has gained a name in newer code, unless the wait has an older end. */
  #stopAmong(names: Names, { stoppable = true }: StopOptions): WireEntry | undefined {
    const stop = stoppable === true && this.#unreadStop;
    return stop && this.siblings.names().length === 0 && this.#entries.endsWiderWait(stop, names) ? stop : undefined;
  }

  /** Lets the other branches of a replay take their own records first. */
  async #afterOtherBranches(noun: Noun, name: string): Promise<void> {
    await this.#track(noun, name, nextTurn());
    if (this.#end) throw new RunEnded();
  }

  /** A callback shapes the result, because one more await could change the winner of a race. */
  async #waitForSignal(
    names: Names,
    timeout: number,
    options: SignalOptions,
    shape: (value: unknown, name: string) => unknown,
  ): Promise<unknown> {
    checkOptions(options, ["result", "stoppable"]);
    const json = new Codec("value", false, options.result);
    const found = this.#entries.findWait("signal", names);
    const isReordered = found && found.Kind !== "signal" && found.Name !== names[0];
    if (isReordered || this.#stopAmong(names, options)) {
      await this.#afterOtherBranches("wait", names[0]);
      const stop = this.#stopAmong(names, options);
      if (stop && this.#entries.hasReached(stop)) return this.#throwStop("wait", this.#entries.takeEnd("signal", stop));
    }
    const entry = this.#takeWait("signal", names, timeoutSeconds(timeout), options);
    if (entry instanceof Promise) return entry;
    if (entry.Kind === "stop") return this.#throwStop("wait", entry);
    await this.#replay("wait", entry);
    if (entry.Kind === "timeout") throw new SignalTimeoutError(entry.Name);
    const isText = entry.Sent && this.#host.payload.withoutSchema().isText;
    const codec = isText ? new Codec("value", true, options.result) : json;
    try {
      return shape(await decode(codec, entry), entry.Name);
    } catch (error) {
      throw this.#leave("wait", entry.Name, error, this.#entries.blame(entry));
    }
  }

  /** Returns the entry that has ended a wait, or begins the wait. */
  #takeWait(Kind: "sleep" | "signal", names: Names, DelaySeconds: number | undefined, options: StopOptions): WireEntry | Promise<never> {
    const [name, ...others] = names;
    const isStoppable = checkSwitch("stoppable", options.stoppable ?? true);
    const entry = this.#entries.takeWait(Kind, names);
    if (entry) return entry;
    if (Kind === "signal") {
      if (this.#host.followUps()?.length && DelaySeconds !== 0) {
        const advice = "To send it now, call job.send inside a step. Otherwise move job.send below the wait.";
        throw invalid(`It comes after job.send, whose job would be sent only when this job is done. ${advice}`);
      }
      this.#guard.expectSignal();
    }
    const replayMs = this.#guard.replayMs();
    return this.#beginNew("wait", names, () => {
      const Wait = this.#newWait(Kind, name, isStoppable, replayMs);
      if (others.length > 0) Wait.OtherNames = others;
      if (this.#host.observer) return this.#host.observer.park(Wait);
      this.#entries.reserve(name, DelaySeconds === undefined ? 0 : 1);
      throw this.#finish({ fields: { Wait, DelaySeconds } });
    });
  }

  #newWait(Kind: Wait["Kind"], Name: string, isStoppable: boolean, replayMs: number | undefined): Wait {
    const wait: Wait = { Kind, Name };
    if (isStoppable) wait.Stoppable = true;
    if (replayMs) wait.ReplayMs = replayMs;
    if (this.#guard.read) wait.Read = this.#guard.read;
    return wait;
  }

  /** Only callMany gives `many`. The item of a single call can get no other result, so it may differ between runs. */
  async #call(
    name: string,
    queue: string | Destination,
    children: Iterable<Message<unknown>>,
    { timeout, stoppable, onRollback, commit, ...options }: CallOptions,
    many?: { returnErrors: boolean },
  ): Promise<unknown[]> {
    const target = destinationOf(queue, this.#host.payload);
    const seconds = callSeconds(timeout);
    const isStoppable = checkSwitch("stoppable", stoppable ?? true);
    const marks = marksOf({ onRollback, commit }, this.#host.payload);
    this.#host.observer?.reach(name, marks);
    const ends = this.#entries.children(name);
    // A commit without items is saved as a step, because a call needs children.
    const isEmptyCommit = this.rollback.commit === name && this.#entries.hasStep(name);
    const entry = this.#entries.take(isEmptyCommit ? "step" : "call", name);
    const made = entry ?? this.#entries.lastCall(name);
    if (made) this.#compare("call", made, marks);
    if (isEmptyCommit && checkChildren(children, options, this.#entries.free).length > 0) {
      throw invalid("It has items, but has committed without any. Compute the items in a step.");
    }
    const stop = this.#entries.takeStop("call", name);
    if (stop) {
      if (made) this.#toPass.delete(made);
      const order = made && matchItems(made, ends, children, target.payload).order;
      return this.#throwStop("call", stop, made && resultsAtStop(made, order, target.result, this.#entries));
    }
    if (!entry) {
      const given = checkChildren(children, options, this.#entries.free);
      const replayMs = this.#guard.replayMs();
      if (marks?.commit && !this.has(name) && this.#undoable.size > 0) await this.#beforeCommit("call", name, async () => {});
      if (this.#end) throw new RunEnded();
      const voided = made;
      // A node cannot recognize the items that their schema has changed, so a repeated call keeps its first order.
      const messages = [...given];
      for (const [index, stored] of (voided && this.#match(voided, given, target))?.entries() ?? [])
        messages[stored] = given[index] as Message<unknown>;
      if (voided && messages.length === 0) {
        throw invalid("It has no items, but had some before the retry. Compute the items in a step.");
      }
      if (messages.length === 0) {
        const step = this.#runner.newStep(name, Infinity, marks, replayMs);
        const save = () => this.#runStep(step, () => {}, Infinity, new Codec("value", false));
        if (commit) await this.#beginNew("call", [name], save);
        return [];
      }
      return this.#beginNew("call", [name], () => {
        this.#entries.reserve(name, voided ? 0 : 1 + messages.length - ends.length, fewerChildren);
        const wait = { ...this.#newWait("call", name, isStoppable, replayMs), Queue: target.name };
        if (many) wait.Meta = metaOf(messages, target.payload);
        return this.#host.observer?.park(wait) ?? this.#track("call", name, this.#beginCall(wait, seconds, target, messages, marks));
      });
    }
    const ordered = this.#match(entry, children, target)?.flatMap((index) => ends[index] ?? []) ?? ends;
    await this.#replay("call", entry);
    if (ends.every((end) => !end.Error || end.Technical)) this.#technical.add(name);
    const results = [];
    for (const [index, end] of ordered.entries()) {
      const failure = failureOf(end, index, this.#entries);
      if (failure) this.#noteRaised(failure);
      if (failure && !many?.returnErrors) throw failure;
      results.push(failure || (await resultOf(target.result, end)));
    }
    return results;
  }

  /** Returns the stored index of each item if the items are the same, and refuses a changed list. */
  #match(call: WireEntry, children: Iterable<Message<unknown>>, target: Destination): number[] | undefined {
    const { order, change } = matchItems(call, this.#entries.children(call.Name), children, target.payload);
    if (change) throw invalid(change);
    return order;
  }

  /** Schemas can be slow, so the run ends before its children are encoded. */
  async #beginCall(
    Wait: Wait,
    DelaySeconds: number | undefined,
    target: Destination,
    messages: Message<unknown>[],
    marks?: Marks,
  ): Promise<never> {
    this.#end = { fields: { Wait, DelaySeconds } };
    this.#isCallingCommit = Boolean(marks?.commit);
    this.endHold();
    const encoded = await Promise.all(messages.map(({ data, ...options }) => toOutgoing(target, data, options, true)));
    if (marks) Object.assign(Wait, await this.rollback.encode(Wait.Name, marks, this.#host.trace));
    Wait.Children = fitTogether("children", encoded, this.#host.trace);
    throw new RunEnded();
  }

  /** Takes the follow-up jobs at once, so that a catch of RunEnded cannot add one. */
  async #beginRestart(data: unknown): Promise<never> {
    const { message, payload, trace } = this.#host;
    const Restart: Restart = { MessageBody: "", ...unreadSignals(message.Steps) };
    this.#end = { fields: { Restart } };
    const followUps = this.#host.followUps()?.slice();
    const { MessageBody, MessageAttributes } = await toEntry(payload, data, {});
    Object.assign(Restart, { MessageBody, Meta: MessageAttributes?.[typesAttribute] });
    Restart.Send = await collectFollowUps(followUps, trace, Buffer.byteLength(Restart.MessageBody));
    throw new RunEnded();
  }
}

function labelOf(noun: Noun, name: string): string {
  return noun === "restart" ? "job.restart" : `${noun} "${String(name).slice(0, 200)}"`;
}
