import { invalid } from "../errors.js";
import type { Job } from "../job.js";
import { isUnderTestRunner } from "./binding.js";
import { AppJob } from "./declared.js";

/** A job type from `app.define`, which gets its handler later. */
export class DefinedJob<In = unknown, Out = unknown, Sent = In, Returned = Out> extends AppJob<In, Out, Sent> {
  #current: ((job: Job<In, Sent>) => unknown) | undefined;

  /** Attaches the handler, which a worker needs before it starts. A test can replace the handler. */
  handle(handler: (job: Job<In, Sent>) => Returned | PromiseLike<Returned>): this {
    if (typeof handler !== "function") throw invalid(`${this.name}: handle takes a function. Give a module to app.job instead.`);
    const mayReplace = isUnderTestRunner() || ["test", "development"].includes(process.env.NODE_ENV ?? "");
    if (this.#current && this.#current !== handler && !mayReplace) {
      throw invalid(`${this.name} has a handler already, and the order of imports would choose one. Call handle only once.`);
    }
    this.#current = handler;
    // A running worker keeps this function, and so follows a replacement.
    this.handler ??= (job: Job<In, Sent>) => this.#current?.call(undefined, job);
    this.owner.offer(this);
    return this;
  }
}
