/** A promise that reports when anyone looks at it, so that a forgotten await is noticed. */
export class Watched<T> extends Promise<T> {
  static override readonly [Symbol.species] = Promise;
  readonly #outcome: Promise<T>;
  readonly #onAwait: () => void;

  constructor(outcome: Promise<T>, onAwait: () => void) {
    super(() => {});
    this.#outcome = outcome;
    this.#onAwait = onAwait;
    outcome.catch(() => {}); // it may be awaited later or never, which must not end the process
  }

  // biome-ignore lint/suspicious/noThenProperty: await, catch and finally all call this method
  override then<A, B>(onValue?: ((value: T) => A | PromiseLike<A>) | null, onError?: ((error: unknown) => B | PromiseLike<B>) | null) {
    this.#onAwait();
    return this.#outcome.then(onValue, onError);
  }
}
