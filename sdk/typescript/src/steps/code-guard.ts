// A replay that begins something new before it has reached the job's newest record follows other code
// than the earlier runs. For example, it would run a renamed "charge" again.

import { clearTimeout, setTimeout } from "../clock.js";
import type { Pushed } from "../run-protocol.js";
import type { WireEntry } from "./step-entry.js";

/** How long something new waits for the other branches of a replay to pass another record. Nothing shows whether a handler has any. */
const catchUpMs = 2000;

/** These records are saved before their step begins, so its effect may have happened. */
const optionKinds: WireEntry["Kind"][] = ["compensation", "commit"];
/** A signal can come early, a sleep may be removed, and a call stands for its children. */
const countedKinds: WireEntry["Kind"][] = ["step", "call", "timeout", "stop", ...optionKinds];
const waitKinds: WireEntry["Kind"][] = ["sleep", "signal", "timeout", "stop"];

const remedies =
  "Restore the old name, or leave a stub under job.has. " +
  "Guard a new step so that older jobs skip it, and save the order and the condition of a loop in a step.";

/** Returns the record that a replay must reach. Those of a dead letter were meant for another handler. */
export function newestRecord({ Steps = [], SystemAttributes }: Pushed, queue: string): WireEntry | undefined {
  if (SystemAttributes.DeadLetterQueueSource) return undefined;
  let newest: WireEntry | undefined;
  let highest = 0;
  for (const [position, entry] of Steps.entries()) {
    if (entry.Voided || (entry.SavedIn ?? queue) !== queue || !countedKinds.includes(entry.Kind)) continue;
    // A repeated call keeps its position, so the rank is how many records the job had once this one was written.
    const rank = entry.RepeatedAfter ?? position + 1;
    if (rank > highest) [newest, highest] = [entry, rank];
  }
  return newest;
}

/** Reports whether a record is the compensation or commit of the step or call with this name. */
export const isOptionOf = (record: WireEntry, name: string): boolean => optionKinds.includes(record.Kind) && record.Name === name;

/** Keeps the new steps, waits, calls and restarts of one run from beginning too early. */
export class CodeGuard {
  readonly #message: Pushed;
  /** Undefined once the guard is lifted. */
  #record: WireEntry | undefined;
  #caughtUp: Promise<void> | undefined;
  #wake: (() => void) | undefined;
  #waiting = 0;
  #hasAdvanced = false;

  constructor(message: Pushed, queue: string) {
    this.#message = message;
    this.#record = newestRecord(message, queue);
  }

  /** The newest record is a stop that the run has not reached, so a success would ignore that stop. */
  get awaitsStop(): boolean {
    return this.#record?.Kind === "stop";
  }

  /** Learns that the handler asks for a step, wait or call. After a redo, it may rightly take another path than that to the record. */
  enter(noun: string, name: string): void {
    if (!this.#record) return;
    const saved = Date.parse(this.#record.Time);
    const isRedone = ({ Name, Voided }: WireEntry) => Name === name && Voided && Date.parse(Voided) >= saved;
    const isRecord = (noun === "step" || noun === "call") && isOptionOf(this.#record, name);
    if (isRecord || this.#message.Steps?.some(isRedone)) this.lift();
  }

  reach(entry: WireEntry): void {
    this.#hasAdvanced = true;
    if (entry === this.#record) this.lift();
  }

  lift(): void {
    this.#record = undefined;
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

  /** Calls `next` when the guard is lifted or the time is over. The order stays, because a wait must not overtake a step. */
  inTurn<T>(next: () => Promise<T>): Promise<T> {
    this.#caughtUp ??= new Promise((resolve) => {
      const wait = () => {
        this.#hasAdvanced = false;
        const timer = setTimeout(() => (this.#hasAdvanced ? wait() : resolve()), catchUpMs);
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
    return `${event}, but the code has not reached the job's newest record, the ${Kind} "${Name}". ${remedies}`;
  }
}
