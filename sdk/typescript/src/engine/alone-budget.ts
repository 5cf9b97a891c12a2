// Times are milliseconds. The Go and Python libraries have the same numbers.

/** Lone jobs get one part in so many, which leaves time to fill the slots again. */
const share = 12;
/** A new job counts as having waited this long. */
const advanceMs = 6000;
/** A process that was empty for so long has no jobs to hold up. */
const idleMs = 900;
const longestDelayMs = 15_000;
/** Between the times at which postponed jobs are ready again. */
const returnPauseMs = 50;
const longestSpreadMs = 900_000;
const maxRemembered = 100_000;

/** Decides when a job that must run alone may keep other jobs from beginning. It earns that time while it waits in its queue. */
export class AloneBudget {
  /** When each job first arrived. */
  readonly #seen = new Map<string, number>();
  /** The time before it earns nothing. */
  #spent = -Infinity;
  /** The latest wait, if it was too short. */
  #failedMs = 0;
  #failedAt = -Infinity;
  /** When the latest lone job ended. */
  #ranAt = -Infinity;
  /** Of the latest postponed job. */
  #due = -Infinity;

  /** Records the arrival of a job. Returns true for the first one. */
  note(id: string, now: number): boolean {
    if (this.#seen.has(id)) return false;
    if (this.#seen.size >= maxRemembered) this.#seen.clear(); // nothing removes the jobs that other workers have run
    this.#seen.set(id, now);
    return true;
  }

  forget(id: string): void {
    this.#seen.delete(id);
  }

  /** Returns how long a job may hold up the others, or 0. They are expected to need about as long as the oldest one has run. */
  grant(id: string, now: number, oldest: number | undefined, emptySince: number): number {
    const seen = this.#seen.get(id) ?? now;
    let from = Math.max(this.#spent, seen - advanceMs);
    let needed = 0;
    if (oldest !== undefined) needed = 1.25 * Math.max(now - oldest, seen <= this.#failedAt ? this.#failedMs : 0);
    else if (now - emptySince >= idleMs) from = Math.min(from, now - advanceMs);
    const earned = (now - from) / share;
    if (earned <= needed) return 0;
    this.#spent = from;
    return earned;
  }

  /** Records how long the other jobs were held up after a grant. */
  spend(now: number, tookMs: number, hasRun: boolean): void {
    this.#spent += share * tookMs;
    if (hasRun) [this.#failedMs, this.#ranAt] = [0, now];
    else [this.#failedMs, this.#failedAt] = [tookMs, now];
  }

  /** Returns how long a postponed job stays in its queue. */
  delaySeconds(id: string, now: number): number {
    this.#due = Math.min(Math.max(this.#due, now) + returnPauseMs, now + longestSpreadMs);
    const waited = now - Math.max(this.#seen.get(id) ?? now, this.#ranAt);
    return Math.floor(Math.max(1000, Math.min(waited / 4, longestDelayMs), this.#due - now) / 1000);
  }

  /** How long an empty process waits for a job that another worker may have postponed, or run. */
  get comebackMs(): number {
    return Math.max(2 * longestDelayMs, this.#failedMs);
  }
}
