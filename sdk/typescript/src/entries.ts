import type { ReturnFields, StepOutcome } from "./engine/protocol.js";
import { invalid } from "./errors.js";
import type { WireEntry } from "./step-entry.js";

/** Signals count for neither of the first two limits. */
const maxEntries = 1000;
const maxBytes = 1 << 20;
const maxValueBytes = 256 << 10;

/** The entries that waits have taken. Each delivery has its own objects. */
const taken = new WeakSet<WireEntry>();

/** Returns the field of a delete that passes signals on to the follow-up job with the same key. */
export function unreadSignals(entries: readonly WireEntry[] = []): { UnreadSignals?: number[] } {
  const positions = entries.flatMap((entry, i) => (entry.Kind === "signal" && !entry.Voided && !taken.has(entry) ? [i + 1] : []));
  return positions.length > 0 ? { UnreadSignals: positions } : {};
}

/** The entries of a delivery by name, and the room that the job has left. */
export class Entries {
  /** The names of all entries that are not void. */
  readonly names = new Set<string>();
  /** The newest step or call, which can be void. */
  readonly #named = new Map<string, WireEntry>();
  /** By kind and name, with the newest one first. Timeouts belong to the signals. */
  readonly #lists = new Map<string, WireEntry[]>();
  readonly #used = new Set<string>();
  readonly #all: readonly WireEntry[];
  #count = 0;
  #bytes = 0;

  constructor(entries: readonly WireEntry[] = []) {
    this.#all = entries;
    for (const entry of entries.toReversed()) {
      const { Kind, Name, Voided } = entry;
      if (Kind !== "signal") {
        this.#count++;
        this.#bytes += sizeOf(entry);
      }
      if (!Voided && Kind !== "child") this.names.add(Name);
      if (Kind === "step" || Kind === "call") {
        if (!this.#named.has(Name)) this.#named.set(Name, entry);
      } else if (!Voided) {
        this.#list(Kind === "timeout" ? "signal" : Kind, Name).push(entry);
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

  /** Returns the oldest end of a wait that this run has not taken. */
  takeWait(kind: "sleep" | "signal", name: string): WireEntry | undefined {
    const entry = this.#list(kind, name).pop();
    if (entry) taken.add(entry);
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

  /** Counts new entries, or throws if they do not fit. */
  reserve(name: string, count: number): void {
    if (this.#count + count > maxEntries) {
      const advice = "Continue a long loop in a follow-up job.";
      throw invalid(`The job would have ${this.#count + count} entries, and the limit is ${maxEntries}. ${advice}`);
    }
    if (count > 0) this.#checkBytes(Buffer.byteLength(name));
    this.#count += count;
  }

  /** Counts the bytes of a step, or throws if they do not fit. */
  reserveBytes(outcome: StepOutcome): void {
    const size = Buffer.byteLength(outcome.Value ?? "");
    if (size > maxValueBytes) throw invalid(`The value has ${size} bytes, and the limit is ${maxValueBytes}. Store it elsewhere.`);
    this.#bytes = this.#checkBytes(sizeOf(outcome));
  }

  #checkBytes(more: number): number {
    const bytes = this.#bytes + more;
    if (bytes <= maxBytes) return bytes;
    throw invalid(`The entries of the job would have ${bytes} bytes, and the limit is ${maxBytes}. Store large values elsewhere.`);
  }

  #list(kind: string, name: string): WireEntry[] {
    const key = `${kind} ${name}`;
    const list = this.#lists.get(key) ?? [];
    this.#lists.set(key, list);
    return list;
  }
}

function sizeOf({ Name, Value = "", Error: reason = "" }: StepOutcome): number {
  return Buffer.byteLength(Name) + Buffer.byteLength(Value) + Buffer.byteLength(reason);
}
