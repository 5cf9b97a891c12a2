import { nextTurn } from "../clock.js";

interface Step {
  readonly name: string;
}

/** Puts the final failure of a step after the steps that run at the same time, so that none runs after a compensation. */
export class Siblings {
  /** The steps that run or save their value. */
  readonly #running = new Set<Step>();
  /** The steps whose function awaits another step. A failure that waited for them could wait forever. */
  readonly #following = new Set<Step>();
  /** The steps that have yet to save their final failure, in the order in which they do. */
  readonly #failing = new Set<Step>();
  readonly #firstFailures = new Map<string, string>();
  readonly #waiters: (() => void)[] = [];

  run(step: Step): void {
    this.#move(step, this.#running);
  }

  follow(step: Step, other: Promise<unknown>): void {
    if (!this.#running.has(step)) return;
    this.#move(step, this.#following);
    const resume = () => this.#following.has(step) && this.run(step);
    other.then(resume, resume);
  }

  /** Waits until it is this step's turn to save its failure. It calls beforeWait if other steps are in the way. */
  fail(step: Step, beforeWait: () => Promise<void>): Promise<void> {
    const [first = step] = this.#failing;
    this.#firstFailures.set(step.name, this.firstFailure(first.name));
    this.#move(step, this.#failing);
    return this.#until(() => this.#running.size === 0 && this.#failing.values().next().value === step, beforeWait);
  }

  end(step: Step): void {
    this.#move(step, undefined);
  }

  /** Returns the names of the steps that have not ended. */
  names(): string[] {
    return [...this.#running, ...this.#following, ...this.#failing].map(({ name }) => name);
  }

  allEnded(): Promise<void> {
    return this.#until(() => this.#running.size + this.#failing.size === 0);
  }

  /** Of the failures that have waited together, returns the one that was saved first. A retry voids it and the later ones. */
  firstFailure(name: string): string {
    return this.#firstFailures.get(name) ?? name;
  }

  #move(step: Step, to: Set<Step> | undefined): void {
    for (const steps of [this.#running, this.#following, this.#failing]) steps.delete(step);
    to?.add(step);
    for (const wake of this.#waiters.splice(0)) wake();
  }

  /** One more turn of the event loop lets the code after a step begin its next one. */
  async #until(isTrue: () => boolean, beforeWait?: () => Promise<void>): Promise<void> {
    do {
      if (beforeWait && !isTrue()) await beforeWait();
      while (!isTrue()) await new Promise<void>((resolve) => this.#waiters.push(resolve));
      await nextTurn();
    } while (!isTrue());
  }
}
