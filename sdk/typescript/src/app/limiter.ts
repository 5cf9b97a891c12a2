import type { Queue } from "../queue.js";
import type { Declared } from "./declared.js";

/** Limits that several job types share, from `app.limiter`. Give it to the option `limitedBy` of each one. */
export class AppLimiter {
  /** The full name, with which other programs can join. */
  readonly name: string;
  readonly #declared: Declared;

  /** @internal */
  constructor(declared: Declared) {
    this.name = declared.name;
    this.#declared = declared;
  }

  /** The limiter at the lower level, as in `queue.update({ paused: true })`. */
  get queue(): Queue {
    return this.#declared.queue;
  }
}
