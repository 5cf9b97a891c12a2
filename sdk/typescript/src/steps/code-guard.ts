// A replay that begins something new before it has reached the job's newest record follows other code
// than the earlier runs. For example, it would run a renamed "charge" again. The newest record says nothing
// about other branches, so a missing record with the mark Parallel holds a new step, too. But unchanged code
// can skip such a record. A renamed step takes the place of its record, so that record holds only what the
// handler asks for before it has got a newer one.
//
// A step with a counted try and no record has begun, too, so it counts as a parallel record that is newer
// than all others. The signal that a wait has got last holds only a new wait for a signal, because unchanged
// code may skip a wait once its cause is gone.
//
// Another branch of unchanged code may still be on its way to that record, and nothing shows whether
// a handler has branches. So the guard holds what is new, and fails the run only at the later of two times:
//
// - Each record says how long its run had lasted when the handler asked for it. The replay gets twice
//   that time and two seconds, so a branch that paused for 3 seconds has until second 8 of the run.
// - After each record that it passes, the replay gets two seconds for each attempt, up to a minute.
//   This covers records without a time, and a branch that has become slower.

import { clearTimeout, performance, setTimeout } from "../clock.js";
import type { Pushed } from "../run-protocol.js";
import { triedSteps } from "./entries.js";
import type { WireEntry } from "./step-entry.js";

const catchUpMs = 2000;
const maxQuietMs = 60_000;
/** catchUpMs covers shorter times, so the records of most jobs need none. */
const minReplayMs = 1000;

/** These records are saved before their step begins, so its effect may have happened. */
const optionKinds: WireEntry["Kind"][] = ["compensation", "commit"];
/** A signal can come early, a sleep may be removed, and a call stands for its children. */
const countedKinds: WireEntry["Kind"][] = ["step", "call", "timeout", "stop", ...optionKinds];
const waitKinds: WireEntry["Kind"][] = ["sleep", "signal", "timeout", "stop"];

const remedies =
  "A renamed step or wait must keep its old name where job.has finds that name. Leave a stub only for a step that you have removed. " +
  "Guard a new step so that older jobs skip it. For a loop, sort the items, or save them and its condition in a step. " +
  "Take a lock inside a step, and not around it.";

const isValidIn = (queue: string, { Voided, SavedIn = queue }: WireEntry): boolean => !Voided && SavedIn === queue;

/** Returns the record that a replay must reach. Those of a dead letter were meant for another handler. */
function newestRecord({ Steps = [], SystemAttributes }: Pushed, queue: string): WireEntry | undefined {
  if (SystemAttributes.DeadLetterQueueSource) return undefined;
  let newest: WireEntry | undefined;
  let highest = 0;
  for (const [position, entry] of Steps.entries()) {
    if (!isValidIn(queue, entry) || !countedKinds.includes(entry.Kind)) continue;
    // A repeated call keeps its position, so the rank is how many records the job had once this one was written.
    const rank = entry.RepeatedAfter ?? position + 1;
    if (rank > highest) [newest, highest] = [entry, rank];
  }
  return newest;
}

/** Returns the records that earlier runs have saved or waited for. Those runs have written the output before them. */
export function recordsToPass({ Steps = [], SystemAttributes }: Pushed, queue: string): Set<WireEntry> {
  const isPassed = ({ Kind, Awaited }: WireEntry) => Awaited || ["step", "sleep", "call", "timeout", "stop"].includes(Kind);
  return new Set(SystemAttributes.DeadLetterQueueSource ? [] : Steps.filter((entry) => isValidIn(queue, entry) && isPassed(entry)));
}

/** Reports whether a record is the compensation or commit of the step or call with this name. */
const isOptionOf = (record: WireEntry, name: string): boolean => optionKinds.includes(record.Kind) && record.Name === name;

/** Keeps the new steps, waits, calls and restarts of one run from beginning too early. */
export class CodeGuard {
  /** The position of the signal that this run has got last, unless a step or call has followed. */
  read: number | undefined;
  readonly #message: Pushed;
  /** Undefined once the replay has reached it. */
  #newest: WireEntry | undefined;
  /** The parallel records that the replay has not reached. */
  #parallel: WireEntry[];
  /** The signal that an earlier run has got last, until the replay has got it. */
  #signal: WireEntry | undefined;
  #isSignalDue = false;
  readonly #runBegan: number;
  /** How long the replay may pass no record. */
  readonly #quietMs: number;
  /** When the hold began, or when the replay last passed a record after that. */
  #quietSince: number | undefined;
  #caughtUp: Promise<void> | undefined;
  #wake: (() => void) | undefined;
  #waiting = 0;

  /** runBegan is the time at which the handler was called, by performance.now(). */
  constructor(message: Pushed, job: { queue: string; attempt: number }, runBegan: number) {
    this.#message = message;
    this.#newest = newestRecord(message, job.queue);
    const records = message.SystemAttributes.DeadLetterQueueSource ? [] : (message.Steps ?? []).filter((one) => isValidIn(job.queue, one));
    this.#parallel = records.filter(({ Parallel }) => Parallel);
    this.#signal = records.find(({ Awaited }) => Awaited);
    // After a failure, timeout or stop, unchanged code can leave out the branch of a tried step.
    const hasTurned = this.#newest?.Error || this.#newest?.Kind === "timeout" || this.#newest?.Kind === "stop";
    if (!hasTurned && !message.SystemAttributes.DeadLetterQueueSource) {
      for (const Name of triedSteps(message)) this.#parallel.push({ Kind: "step", Name, Time: "" });
    }
    this.#runBegan = runBegan;
    this.#quietMs = Math.min(catchUpMs * job.attempt, maxQuietMs);
  }

  /** Undefined once the guard is lifted. */
  get #record(): WireEntry | undefined {
    return this.#newest ?? this.#parallel[0] ?? (this.#isSignalDue ? this.#signal : undefined);
  }

  get isBehind(): boolean {
    return (this.#record ?? this.#signal) !== undefined;
  }

  /** Returns the field ReplayMs for a step, wait or call that the handler asks for now. */
  replayMs(): number | undefined {
    const ms = Math.floor(performance.now() - this.#runBegan);
    return ms >= minReplayMs ? ms : undefined;
  }

  /** How long the other branches still have to reach the newest record. It is 0 if nothing is held. */
  get remainingMs(): number {
    if (!this.#record || this.#quietSince === undefined) return 0;
    const byRecord = this.#runBegan + catchUpMs + 2 * (this.#record.ReplayMs ?? 0);
    const byProgress = this.#quietSince + this.#quietMs;
    return Math.max(0, Math.max(byRecord, byProgress) - performance.now());
  }

  /** Something new waits in `inTurn` for the newest record. */
  get isHolding(): boolean {
    return this.#record !== undefined && this.#waiting > 0;
  }

  /** The newest record is a stop that the run has not reached, so a success would ignore that stop. */
  get awaitsStop(): boolean {
    return this.#record?.Kind === "stop";
  }

  /** Learns that the handler asks for a step, wait or call. After a redo, it may rightly take another path than that to the record. */
  enter(noun: string, name: string): void {
    const record = this.#record ?? this.#signal;
    if (!record) return;
    const saved = Date.parse(record.Time);
    const isRedone = ({ Name, Voided }: WireEntry) => Name === name && Voided && Date.parse(Voided) >= saved;
    const isWork = noun === "step" || noun === "call";
    const isRecord = isWork && isOptionOf(record, name);
    if (isWork) this.#parallel = this.#parallel.filter(({ Name }) => Name !== name);
    const isOnNewPath = this.#message.Steps?.some(isRedone);
    if (isOnNewPath) [this.#parallel, this.#signal] = [[], undefined];
    if (!this.#newest || isRecord || isOnNewPath) this.#passNewest();
  }

  /** Returns the missing parallel records that are older than a record. None is excused once something is held. */
  missingBefore(entry: WireEntry): WireEntry[] {
    const { Steps = [] } = this.#message;
    if (this.#quietSince !== undefined || this.#parallel.length === 0) return [];
    const older = new Set(Steps.slice(0, entry.RepeatedAfter ?? Steps.indexOf(entry)));
    return this.#parallel.filter((one) => older.has(one));
  }

  /** Learns that the handler gets a record. */
  pass(entry: WireEntry): void {
    const excused = this.missingBefore(entry);
    this.#parallel = this.#parallel.filter((one) => !excused.includes(one));
  }

  /** The new record is newer than all others. But the signal stays while a timeout could undo the steps before it. */
  noteSave(hasCommitted: boolean): void {
    if (this.#quietSince === undefined) this.#parallel = [];
    if (hasCommitted || !this.#message.Steps?.some(({ Kind }) => Kind === "compensation")) this.#signal = undefined;
    this.read = undefined;
    this.#passNewest();
  }

  /** Learns that a new wait for a signal is about to begin. That can start another hold. */
  expectSignal(): void {
    if (this.#signal && !this.#record) this.#caughtUp = undefined;
    this.#isSignalDue = true;
  }

  reach(entry: WireEntry): void {
    if (this.#quietSince !== undefined) this.#quietSince = performance.now();
    if (entry.Kind === "signal") this.read = (this.#message.Steps ?? []).indexOf(entry) + 1;
    if (entry.Kind === "step" || entry.Kind === "call") this.read = undefined;
    if (entry === this.#signal) this.#signal = undefined;
    if (entry === this.#newest || !this.#newest) this.#passNewest();
  }

  /** Lifts the guard, unless a parallel record is left. */
  #passNewest(): void {
    this.#newest = undefined;
    if (!this.#record) this.#wake?.();
  }

  beginHold(): void {
    this.#quietSince ??= performance.now();
  }

  /** Ends the time of the other branches early, without lifting the guard. */
  endHold(): void {
    this.#wake?.();
  }

  /** Reports whether something without a valid record must go through `inTurn`. What an earlier run has begun is not new. */
  mustWait(noun: string, names: readonly string[]): boolean {
    if (!this.#record) return this.#waiting > 0;
    const { Steps = [], Tries = [] } = this.#message;
    const records = Steps.filter(({ Name }) => names.includes(Name));
    if (noun === "restart") return true;
    if (noun === "wait") return !records.some(({ Kind, Voided }) => Voided && waitKinds.includes(Kind));
    return records.every(({ Kind }) => waitKinds.includes(Kind)) && !Tries.some(({ Name }) => names.includes(Name));
  }

  /** Calls `next` when the guard is lifted or the hold is over. The order stays, because a wait must not overtake a step. */
  inTurn<T>(next: () => Promise<T>): Promise<T> {
    this.#caughtUp ??= new Promise((resolve) => {
      const wait = () => {
        const timer = setTimeout(() => (this.remainingMs > 0 ? wait() : resolve()), this.remainingMs);
        this.#wake = () => resolve(clearTimeout(timer));
      };
      wait();
    });
    this.#waiting++;
    return this.#caughtUp.then(() => {
      this.#waiting--;
      return next();
    });
  }

  /** Explains why an event, such as 'step "a" is new', holds the job. Returns undefined if the guard is lifted. */
  explain(event: string): string | undefined {
    if (!this.#record) return undefined;
    const { Kind, Name } = this.#record;
    const which = this.#record.Parallel && !this.#newest ? "a record of a parallel branch" : "the job's newest record";
    return `${event}, but the code has not reached ${which}, the ${Kind} "${Name}". ${remedies}`;
  }
}
