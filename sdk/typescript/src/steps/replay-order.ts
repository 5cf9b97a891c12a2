import { nextTurn } from "../clock.js";
import type { WireEntry } from "./step-entry.js";

/** The microtasks in which the code after a step can ask for its next one. */
const headStartMicrotasks = 10;
const resolved = Promise.resolve();

interface Replay {
  /** Reports whether another branch may still ask for an older record, or for a step in its place. */
  isAhead(entry: WireEntry): boolean;
  /** The handler is about to get an entry that has waited, unless a promise holds that branch. */
  pass(entry: WireEntry): Promise<never> | undefined;
}

/**
 * Lets saved steps that were requested together return in the order of their entries, so that
 * Promise.race has the same winner in each run. It never waits for a step that is not requested yet,
 * because the code may have changed.
 */
export class ReplayOrder {
  readonly #entries: readonly WireEntry[];
  readonly #replay: Replay;
  /** Sorted by position. */
  readonly #waiting: { entry: WireEntry; position: number; resume(): void }[] = [];
  /** All steps before this position have returned. */
  #next = 0;
  #isIdle = true;

  constructor(entries: readonly WireEntry[], replay: Replay) {
    this.#entries = entries;
    this.#replay = replay;
  }

  get isIdle(): boolean {
    return this.#isIdle;
  }

  /** Returns undefined if no step can come before the entry, as in a straight line of steps. */
  turnOf(entry: WireEntry): Promise<void> | undefined {
    if (this.#isIdle) {
      this.#isIdle = false;
      void resolved.then(this.#afterRequests);
      while (this.#next < this.#entries.length && !isSavedStep(this.#entries[this.#next])) this.#next++;
      if (this.#entries[this.#next] === entry && !this.#replay.isAhead(entry)) {
        this.#next++;
        return undefined;
      }
    }
    const position = this.#entries.indexOf(entry);
    return new Promise((resume) => {
      const before = this.#waiting.findLastIndex((other) => other.position < position);
      this.#waiting.splice(before + 1, 0, { entry, position, resume: () => resume(this.#replay.pass(entry)) });
    });
  }

  readonly #afterRequests = (): void => {
    if (this.#waiting.length === 0) this.#isIdle = true;
    else void this.#release();
  };

  async #release(): Promise<void> {
    while (this.#waiting.length > 0) {
      for (let i = 0; i < headStartMicrotasks; i++) await resolved;
      if (this.#waiting[0] && this.#replay.isAhead(this.#waiting[0].entry)) await nextTurn();
      const first = this.#waiting.shift();
      if (first?.position === this.#next) this.#next++;
      first?.resume();
    }
    this.#isIdle = true;
  }
}

function isSavedStep(entry: WireEntry | undefined): boolean {
  return entry?.Kind === "step" && !entry.Voided;
}
