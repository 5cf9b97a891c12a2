import { AsyncLocalStorage } from "node:async_hooks";
import { type FastQueueError, invalid, toError } from "../errors.js";
import { GiveUp, type Job } from "../job.js";
import { collectFollowUps, type FollowUp } from "../outgoing.js";
import { reasonOf } from "../reason.js";
import type { Call, Pushed, StepOutcome, StepWrite, Unsaved } from "../run-protocol.js";
import type { Trace } from "../trace.js";
import type { Codec } from "../values/codec.js";
import { describeLazy } from "../values/lazy.js";
import { fatal, isLoneGiveUp, isUsersGiveUp, verdictOf } from "../verdict.js";
import type { Entries } from "./entries.js";
import type { Marks, Rollback } from "./rollback.js";
import { type End, rollingBack, Severity, severityOf, stopping, technicalMark } from "./run-end.js";
import type { Siblings } from "./siblings.js";
import { RunEnded } from "./step-errors.js";
import { StepTimeout } from "./step-timeout.js";
import { Tries } from "./tries.js";
import { encodeValue } from "./unsaved-value.js";

/** What a step needs of its attempt. */
export interface StepHost {
  job: Job & { readonly hasReturned: boolean; sendPauses(thrown: unknown): void };
  message: Pushed;
  trace: Trace | undefined;
  channel(call: Call): unknown;
  told(): FastQueueError | undefined;
}

/** What a step needs of its Flow. */
interface Owner {
  rollback: Rollback;
  end(): End | undefined;
  isParallel(): boolean;
  finish(end: End): RunEnded;
}

/** The function of a step. It is spoiled if it has done what a replay would skip, and is then not saved. */
export interface RunningStep {
  readonly runner: StepRunner;
  readonly name: string;
  readonly timeoutSeconds: number;
  readonly marks: Marks | undefined;
  readonly replayMs: number | undefined;
  readonly followUps: Promise<FollowUp>[];
  timeout?: StepTimeout;
  hasReturned: boolean;
  isSpoiled: boolean;
}

/** Distinguishes a step inside another one from steps that run at the same time. It costs nothing before the first step. */
const inside = new AsyncLocalStorage<RunningStep>();

/** Runs the steps of one run that have no entry yet, and saves their outcomes. */
export class StepRunner {
  /** A save has made this run attempt 1. */
  hasSaved = false;
  readonly #host: StepHost;
  readonly #entries: Entries;
  readonly #siblings: Siblings;
  readonly #owner: Owner;

  constructor(host: StepHost, entries: Entries, siblings: Siblings, owner: Owner) {
    this.#host = host;
    this.#entries = entries;
    this.#siblings = siblings;
    this.#owner = owner;
  }

  /** The step of this job whose function the caller is in. */
  get current(): RunningStep | undefined {
    const step = inside.getStore();
    return step?.runner === this && !step.hasReturned ? step : undefined;
  }

  newStep(name: string, timeoutSeconds: number, marks: Marks | undefined, replayMs: number | undefined): RunningStep {
    return { runner: this, name, timeoutSeconds, marks, replayMs, followUps: [], hasReturned: false, isSpoiled: false };
  }

  async run(step: RunningStep, run: () => unknown, attempts: number, codec: Codec): Promise<StepOutcome> {
    const { name } = step;
    const obstacle = this.#obstacle(await this.#host.channel({ type: "isStopping", step: name }));
    if (obstacle) throw this.#owner.finish(obstacle);
    const tries = new Tries(name, attempts, this.#host, this.#write);
    const earlier = tries.earlierFailure();
    // A try keeps the retry of a dead letter in its queue.
    if (!earlier && (tries.areCounted || step.marks || this.#host.job.diedIn)) await this.#beginTry(step, tries);
    const result = earlier ? { error: fatal(earlier) } : await this.#callStep(name, run, step);
    if (step.isSpoiled) throw new RunEnded();
    const outcome: StepOutcome = { Name: name };
    if (step.replayMs) outcome.ReplayMs = step.replayMs;
    const write: StepWrite = { Step: outcome };
    const isUnexpected = "error" in result && !verdictOf(result.error);
    if ("error" in result) {
      outcome.Error = await this.#failStep(step, tries, result.error, isUnexpected);
      Object.assign(outcome, technicalMark(isUsersGiveUp(result.error) || tries.holdsDecision));
      if (this.#owner.rollback.commit === name) outcome.NoEffect = true;
    } else {
      const lazy = describeLazy(result.value);
      if (lazy) throw invalid(lazy);
      const { text, types } = await encodeValue(codec, result.value);
      outcome.Value = text || undefined;
      if (types) outcome.Meta = types;
      if (step.followUps.length > 0) write.Send = await collectFollowUps(step.followUps, this.#host.trace);
      this.#siblings.run(step);
      if (this.#owner.isParallel()) outcome.Parallel = true;
    }
    this.#entries.reserveBytes(outcome);
    await this.#write(write, isUnexpected && !tries.holdsFailure);
    this.hasSaved = true;
    this.#entries.names.add(name);
    return outcome;
  }

  readonly #write = async (fields: StepWrite, isUnexpected = false): Promise<void> => {
    const unsaved = (await this.#host.channel({ type: "save", fields, isUnexpected })) as Unsaved | undefined;
    if (unsaved === "stopping") throw this.#owner.finish(stopping);
    if (unsaved === "rollingBack") throw this.#owner.finish(rollingBack);
    if (unsaved && "Error" in unsaved) {
      throw this.#owner.finish({ error: unsaved.Dead ? fatal(unsaved.Error) : unsaved.Error });
    }
    if (unsaved) throw toError(unsaved);
  };

  /** Returns why no step may begin. */
  #obstacle(isStopping: unknown): End | undefined {
    const error = this.#host.told();
    if (error) return { error };
    if (this.#owner.end() === rollingBack) return rollingBack;
    return isStopping ? stopping : undefined;
  }

  /** A stop or the time limit can come during the write. */
  async #beginTry({ name, marks, replayMs }: RunningStep, tries: Tries): Promise<void> {
    const { rollback } = this.#owner;
    const fields = marks && (await rollback.encode(name, marks, this.#host.trace));
    await tries.begin(fields && replayMs ? { ...fields, ReplayMs: replayMs } : fields);
    if (fields) rollback.noteSaved(name, fields);
    const obstacle = this.#obstacle(await this.#host.channel({ type: "isStopping", step: name }));
    if (!obstacle) return;
    this.#owner.finish(obstacle);
    await tries.takeBack();
    throw new RunEnded();
  }

  async #callStep(name: string, run: () => unknown, step: RunningStep): Promise<{ value: unknown } | { error: unknown }> {
    if (step.timeoutSeconds < Infinity) {
      await this.#host.channel({ type: "stepTimeout", step: name, ms: 1000 * step.timeoutSeconds });
      step.timeout = new StepTimeout(step.timeoutSeconds, this.#host.job.signal);
    }
    const trace = this.#host.trace?.ofStep(this.#host.job, name);
    try {
      return { value: await inside.run(step, async () => (trace ? trace.run(run) : run())) };
    } catch (thrown) {
      this.#host.job.sendPauses(thrown);
      const error = step.timeout ? step.timeout.explain(thrown) : thrown;
      if (severityOf({ error }) >= Severity.failed) trace?.fail(error);
      return { error };
    } finally {
      step.hasReturned = true;
      step.timeout?.end();
      if (step.timeout) this.#host.channel({ type: "stepTimeout", step: name, ms: undefined });
      trace?.end();
    }
  }

  /** Returns the reason of a last failure once it can be saved, or ends the run. */
  async #failStep(step: RunningStep, tries: Tries, error: unknown, isUnexpected: boolean): Promise<string> {
    if (error instanceof RunEnded) {
      await tries.takeBack(); // the error is that of another step, which this one has awaited
      throw error;
    }
    const verdict = verdictOf(error);
    // A snooze uses no try.
    const usesNoTry = severityOf({ error }) === Severity.unused;
    // After a stop or the time limit, no step could undo anything.
    const isLast = verdict instanceof GiveUp || (tries.areUsed && !usesNoTry && !this.#host.told());
    if (!isLast) {
      this.#owner.finish({ error, step: `step "${step.name}"` });
      if (usesNoTry) await tries.takeBack();
      throw new RunEnded();
    }
    const reason = reasonOf(verdict ? verdict.reason : error);
    const wasInterrupted = step.timeout?.signal.aborted || this.#host.told();
    // A commit may have had its effect, so the handler must not undo anything. Only its GiveUp is ever held.
    if (this.#owner.rollback.commit === step.name && (wasInterrupted || !isLoneGiveUp(error)) && !tries.holdsFailure) {
      throw this.#owner.finish({ error: fatal(reason), step: `step "${step.name}"` });
    }
    const isDecision = isUsersGiveUp(error);
    const hold = () => tries.hold(reason, isUnexpected, isDecision);
    await this.#siblings.fail(step, hold);
    const end = this.#owner.end();
    if (!end) return reason;
    // A restart would delete the failure before any run has seen it.
    const isRestart = "fields" in end && end.fields.Restart;
    if (isRestart) this.#owner.finish({ error, step: `step "${step.name}"`, isDecision });
    await hold();
    throw new RunEnded();
  }
}
