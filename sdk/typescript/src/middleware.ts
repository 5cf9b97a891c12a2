import type { Attempt } from "./attempt.js";
import type { Job } from "./job.js";

/**
 * Wraps a handler, which `next` runs. The handler's result stands, even if the middleware does not pass it on.
 * If the middleware catches the handler's error and throws none, the job is done. So it is if `next` is never called.
 *
 * If a job with steps waits or yields to a stop, `next` returns undefined. That outcome holds whatever the middleware
 * does, as does a step that has failed its attempt.
 */
export type Middleware = (job: Job, next: () => Promise<unknown>) => unknown;

/** The promise of `next`. It notes whether anyone looks at it, so that a forgotten await loses no error. */
class Next extends Promise<unknown> {
  static override readonly [Symbol.species] = Promise;
  isAwaited = false;
  hasFailed = false;

  constructor(readonly outcome: Promise<unknown>) {
    super(() => {});
    outcome.catch(() => (this.hasFailed = true));
  }

  // biome-ignore lint/suspicious/noThenProperty: await, catch and finally all call this method
  override then<A, B>(
    onValue?: ((value: unknown) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ) {
    this.isAwaited = true;
    return this.outcome.then(onValue, onError);
  }
}

/** @internal */
export function wrap(handler: (job: Job) => unknown, middleware: Middleware | undefined): (job: Job) => unknown {
  if (!middleware) return handler;
  return async (job) => {
    let next: Next | undefined;
    try {
      const own = await middleware(job, () => (next = new Next(runHandler(handler, job as Attempt))));
      return !next || (next.hasFailed && next.isAwaited) ? own : await next.outcome;
    } catch (error) {
      await next?.outcome.catch(() => {}); // the retry must not begin beside the handler
      throw error;
    }
  };
}

/** Middleware gets the error of a step instead of RunEnded. */
async function runHandler(handler: (job: Job) => unknown, job: Attempt): Promise<unknown> {
  let result: { value: unknown } | { error: unknown };
  try {
    result = { value: await handler(job) };
  } catch (error) {
    result = { error };
  }
  const last = (job.flow && (await job.flow.outcome())) ?? result;
  if ("error" in last) throw last.error;
  return "value" in last ? last.value : undefined;
}
