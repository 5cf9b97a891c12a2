import { invalid } from "../errors.js";
import type { Pushed, ReturnFields, StepOutcome } from "../run-protocol.js";
import type { WireEntry } from "./step-entry.js";
import type { Names } from "./wait-arguments.js";

/** Signals and stops count for neither limit. */
const usualLimits = { entries: 1000, bytes: 1 << 20 };
/** A job that has died at a limit has room for the steps that clean up. */
const deadLetterLimits = { entries: 1100, bytes: 1280 << 10 };
const maxValueBytes = 256 << 10;

export const fewerChildren =
  "Put several items into one child, let children make calls in turn, or use a set. A loop can go on with job.restart.";

/** The entries that the run has taken. Each delivery has its own objects. */
const taken = new WeakSet<WireEntry>();

/** Returns the field of a delete whose signals go to the follow-up job with the same key, or into a warning. */
export function unreadSignals(entries: readonly WireEntry[] = []): { UnreadSignals?: number[] } {
  const positions = entries.flatMap((entry, i) => (entry.Kind === "signal" && !entry.Voided && !taken.has(entry) ? [i + 1] : []));
  // The node loses no payload that has become a signal, so it needs even an empty list.
  return positions.length > 0 || entries.some(isSend) ? { UnreadSignals: positions } : {};
}

export function isSend({ Kind, Sent }: WireEntry): boolean {
  return Kind === "signal" && Boolean(Sent);
}

/** Returns the stop if the run has not taken it. That of a dead letter was meant for another handler. */
export function unreadStop({ Steps, SystemAttributes }: Pushed): WireEntry | undefined {
  if (SystemAttributes.DeadLetterQueueSource) return undefined;
  return Steps?.find((entry) => entry.Kind === "stop" && !entry.Voided && !taken.has(entry));
}

/** Returns the names of the steps that have begun a counted try, and have no record. */
export function triedSteps({ Tries = [] }: Pushed): string[] {
  return Tries.filter(({ Count, Cancelled }) => Count && !Cancelled).map(({ Name }) => Name);
}

/** The entries of a delivery by name, and the room that the job has left. */
export class Entries {
  /** The names of all entries that are not void, and of the tried steps. */
  readonly names: Set<string>;
  /** Spares the waits of other jobs the search for an unread stop. */
  readonly hasStop: boolean;
  /** The newest step or call, which can be void. */
  readonly #named = new Map<string, WireEntry>();
  /** By kind and name, with the newest one first. Timeouts belong to the signals, and a stop to what it ends. */
  readonly #lists = new Map<string, WireEntry[]>();
  readonly #used = new Set<string>();
  readonly #all: readonly WireEntry[];
  readonly #limits: typeof usualLimits;
  #count = 0;
  #bytes = 0;

  constructor(message: Pushed) {
    const { Steps: entries = [], SystemAttributes } = message;
    this.names = new Set(triedSteps(message));
    this.#limits = SystemAttributes.DeadLetterQueueSource ? deadLetterLimits : usualLimits;
    this.#all = entries;
    this.hasStop = entries.some(({ Kind }) => Kind === "stop");
    for (const entry of entries.toReversed()) {
      const { Kind, Name, Voided } = entry;
      if (Kind !== "signal" && Kind !== "stop") {
        this.#count++;
        this.#bytes += sizeOf(entry);
      }
      if (Kind === "compensation" || Kind === "commit") {
        if (!Voided) this.names.add(Name); // so that job.has sees all that can hold the job
        continue;
      }
      if (!Voided && Kind !== "child" && entry.Ends !== "restart") this.names.add(Name);
      if (Kind === "step" || Kind === "call") {
        if (!this.#named.has(Name)) this.#named.set(Name, entry);
      } else if (!Voided) {
        this.#list(Kind === "timeout" ? "signal" : (entry.Ends ?? Kind), Name).push(entry);
      }
    }
  }

  /** Returns the entry of a step or a call. Each name works once. */
  take(kind: "step" | "call", name: string): WireEntry | undefined {
    const known = this.#named.get(name);
    if (this.#used.has(name) || (known && known.Kind !== kind && (!known.Voided || kind === "step"))) {
      throw invalid("The job already has a step or a call with this name. Give each one its own name.");
    }
    this.#used.add(name);
    return known?.Voided ? undefined : known;
  }

  hasStep(name: string): boolean {
    return this.#named.get(name)?.Kind === "step";
  }

  /** Reports whether this run has reached each step, call, sleep and timeout before a stop. */
  hasReached(stop: WireEntry): boolean {
    return this.#all.slice(0, this.#all.indexOf(stop)).every((entry) => {
      if (entry.Voided) return true;
      if (entry.Kind === "step" || entry.Kind === "call") return this.#used.has(entry.Name);
      return taken.has(entry) || (entry.Kind !== "sleep" && entry.Kind !== "timeout");
    });
  }

  /** Reports whether a wait has all the names of a stop, and the stop is older than what `findWait` returns. */
  endsWiderWait(stop: WireEntry, names: Names): boolean {
    const { Ends, Name, OtherNames = [] } = stop;
    if (Ends !== "signal" || ![Name, ...OtherNames].every((name) => names.includes(name))) return false;
    const found = this.findWait("signal", names);
    return !found || this.#all.indexOf(stop) < this.#all.indexOf(found);
  }

  /** Returns the newest entry of a call, even a void one. */
  lastCall(name: string): WireEntry | undefined {
    return this.#all.findLast(({ Kind, Name }) => Kind === "call" && Name === name);
  }

  /** Returns the stop that has ended a call or a restart, once. */
  takeStop(ends: "call" | "restart", name: string): WireEntry | undefined {
    const stop = this.#list(ends, name).pop();
    if (stop) taken.add(stop);
    return stop;
  }

  /**
   * Returns the oldest end of a wait that this run has not taken. A timeout or stop must have the
   * same first name, or the same names in another order.
   */
  findWait(kind: "sleep" | "signal", names: Names): WireEntry | undefined {
    const fits = ({ Kind, OtherNames = [] }: WireEntry) =>
      Kind === "signal" || (OtherNames.length === names.length - 1 && OtherNames.every((name) => names.includes(name)));
    let entry = this.#list(kind, names[0]).at(-1);
    for (const other of names.slice(1)) {
      const end = this.#list(kind, other).findLast(fits);
      if (end && (!entry || this.#all.indexOf(end) < this.#all.indexOf(entry))) entry = end;
    }
    return entry;
  }

  takeWait(kind: "sleep" | "signal", names: Names): WireEntry | undefined {
    const entry = this.findWait(kind, names);
    return entry && this.takeEnd(kind, entry);
  }

  takeEnd(kind: "sleep" | "signal", entry: WireEntry): WireEntry {
    const list = this.#list(kind, entry.Name);
    list.splice(list.lastIndexOf(entry), 1);
    taken.add(entry);
    return entry;
  }

  /** Returns the fields that let a retry void a signal. A job with a step or call that this run has not reached is past that wait. */
  blame(signal: WireEntry): ReturnFields {
    const isPast = [...this.#named.values()].some(({ Name, Voided }) => !Voided && !this.#used.has(Name));
    return isPast ? {} : { FailedStep: signal.Name, FailedSignal: this.#all.indexOf(signal) + 1 };
  }

  /** Returns the ends of the children of a call in the order of its items. */
  children(name: string): WireEntry[] {
    return this.#list("child", name).sort((a, b) => (a.Index ?? 0) - (b.Index ?? 0));
  }

  /** How many more entries fit. */
  get free(): number {
    return Math.max(0, this.#limits.entries - this.#count);
  }

  explainLargeResult(): string {
    const limit = `${this.#limits.bytes} (${this.#limits.bytes / (1 << 20)} MiB)`;
    const advice = "Store large results elsewhere, and return their addresses.";
    return `The entries of the job have ${this.#bytes} bytes, and the limit is ${limit}. ${advice}`;
  }

  /** Counts new entries, or throws if they do not fit. */
  reserve(name: string, count: number, advice = "Continue a long loop with job.restart, or in a follow-up job."): void {
    if (count > this.free) {
      throw invalid(`The job would have ${this.#count + count} entries, and the limit is ${this.#limits.entries}. ${advice}`);
    }
    if (count > 0) this.#checkBytes(Buffer.byteLength(name));
    this.#count += count;
  }

  /** Counts the bytes of a step, or throws if they do not fit. */
  reserveBytes(outcome: StepOutcome, what = "value"): void {
    const size = Buffer.byteLength(outcome.Value ?? "");
    if (size > maxValueBytes) throw invalid(`The ${what} has ${size} bytes, and the limit is ${maxValueBytes}. Store it elsewhere.`);
    this.#bytes = this.#checkBytes(sizeOf(outcome));
  }

  #checkBytes(more: number): number {
    const bytes = this.#bytes + more;
    if (bytes <= this.#limits.bytes) return bytes;
    throw invalid(
      `The entries of the job would have ${bytes} bytes, and the limit is ${this.#limits.bytes}. Store large values elsewhere.`,
    );
  }

  #list(kind: string, name: string): WireEntry[] {
    const key = `${kind} ${name}`;
    const list = this.#lists.get(key) ?? [];
    this.#lists.set(key, list);
    return list;
  }
}

function sizeOf({ Name, Value = "", Meta = "", Error: reason = "" }: StepOutcome): number {
  return Buffer.byteLength(Name) + Buffer.byteLength(Value) + Buffer.byteLength(Meta) + Buffer.byteLength(reason);
}
